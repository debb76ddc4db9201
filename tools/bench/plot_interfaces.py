#!/usr/bin/env python3
"""Draws the time of an acquire in each language, beside a client of Redis, with gnuplot.

usage: plot_programs.py PEERS.json OUT.svg
"""

import json
import pathlib
import subprocess
import sys

from program_uses import TIME, figures_by_use

PAIRS = {"C++": "Redis, blocking", "C++, node sleeping": "Redis, blocking", "Go": "redigo",
         "Python over C": "redis-py", "pure Python": "redis-py"}
SCRIPT = """set terminal svg size 760,340 font 'sans-serif,13' background 'white'
set output {out}
set title 'One acquire, median'
set ylabel 'us'; set yrange [0:*]; set offsets 0,0,graph 0.1,0; set grid ytics; set key top left; set xtics scale 0
set style fill solid; set boxwidth 0.35; set xrange [-0.6:{last}.6]
$data << END
{rows}
END
plot $data using ($0-0.2):2 with boxes linecolor '#3b7dd8' title 'driftlock, encrypted', \\
  '' using ($0+0.2):3 with boxes linecolor '#b0b0b0' title 'Redis', \\
  '' using 0:(0):xtic(1) with dots notitle, \\
  '' using ($0-0.2):2:2 with labels offset 0,0.6 notitle, '' using ($0+0.2):3:3 with labels offset 0,0.6 notitle
"""


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    found = figures_by_use(json.loads(pathlib.Path(sys.argv[1]).read_text(encoding="utf-8")))
    rows = [f'"{ours}" {found[ours][TIME]:.0f} {found[theirs][TIME]:.0f}' for ours, theirs in PAIRS.items()]
    script = SCRIPT.format(out=json.dumps(sys.argv[2]), last=len(rows) - 1, rows="\n".join(rows))
    subprocess.run(["gnuplot"], input=script, text=True, check=True)


if __name__ == "__main__":
    main()
