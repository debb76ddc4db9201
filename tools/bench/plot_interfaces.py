#!/usr/bin/env python3
"""Draws each interface's rate at one node, as a ratio to a client of Redis, with gnuplot.

usage: plot_interfaces.py INTERFACES.json OUT.svg
"""

import json
import pathlib
import subprocess
import sys

SCRIPT = """set terminal svg size 860,380 font 'sans-serif,13' background 'white'
set output {out}
set title 'Pairs of acquire and release a second, as a ratio to Redis'
set yrange [0:*]; set offsets 0,0,graph 0.15,0; set grid ytics; set key top left horizontal
set xtics scale 0 rotate by 30 right
set style fill solid; set boxwidth 0.38; set xrange [-0.6:{last}.6]
$data << END
{rows}
END
plot $data using ($0-0.2):2 with boxes linecolor '#3b7dd8' title '1 worker', \\
  '' using ($0+0.2):3 with boxes linecolor '#9cc0ee' title '32 workers', \\
  '' using 0:(0):xtic(1) with dots notitle, 1 linecolor '#606060' dashtype 2 title 'Redis', \\
  $data using ($0-0.2):2:2 with labels offset 0,0.6 notitle, '' using ($0+0.2):3:3 with labels offset 0,0.6 notitle
"""


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    found = json.loads(pathlib.Path(sys.argv[1]).read_text(encoding="utf-8"))
    rows = [f'"{name}" {ratios["1/1/repeated"]:.1f} {ratios["1/32/repeated"]:.1f}' for name, ratios in found.items()]
    script = SCRIPT.format(out=json.dumps(sys.argv[2]), last=len(rows) - 1, rows="\n".join(rows))
    subprocess.run(["gnuplot"], input=script, text=True, check=True)


if __name__ == "__main__":
    main()
