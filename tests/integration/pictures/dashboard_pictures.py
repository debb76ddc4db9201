#!/usr/bin/env python3
"""Takes the picture of the Grafana dashboard that the docs show, without Grafana, which Debian does not have: its
panels as grafana-dashboard.json places them, each with what a real Prometheus answers to its questions, while a
cluster of three works and one of its nodes is killed. Drawn in Chromium by the status page's own plots. 2 minutes.

usage: sudo dashboard_pictures.py TOP DRIFTLOCKD DRIFTLOCK CLUSTER_STORM FOLDER
"""

import contextlib
import html
import json
import pathlib
import re
import signal
import sys
import tempfile
import time
import urllib.parse

from cluster_world import CLIENT_NET, NODES, Cluster, address, argument_parser, need_etcd
from netns import Process, curl, need_namespaces
from harness import until
from webdriver import Browser, need_chromium

PROMETHEUS = "127.0.0.1:9090"
SECONDS = 75
COLORS = ["--a", "--b", "--c", "--d", "--holdover", "--lost", "--faint"]

PAGE = """<!doctype html><meta charset="utf-8"><title>driftlock</title><style>%(css)s
main { grid-template-columns: repeat(24, 1fr); grid-auto-rows: 1.9rem; gap: .5rem; }
section { overflow: hidden; padding: .4rem .7rem; } h2 { font-size: .85rem; margin: 0; }
.row { background: none; border: none; color: var(--faint); padding: 0; }
.legend { flex-wrap: wrap; gap: 0 .8rem; font-size: .7rem; } .stat { font-size: 1.7rem; line-height: 1.3; }
</style><header><h1>driftlock</h1><p>panels of grafana-dashboard.json over Prometheus, not drawn by Grafana</p>
</header><main>%(panels)s</main><script type="module">%(plot)s
const units = { s: (v) => `${+(v * 1e3).toPrecision(3)} ms`, percentunit: (v) => `${+(v * 100).toPrecision(3)} %%`,
  ppb: (v) => `${+v.toPrecision(3)} ppb` };
const plain = (v) => v.toLocaleString("en", { maximumFractionDigits: 2 });
for (const { id, height, unit, names, samples, colors } of %(data)s) {
  const format = (v) => (Number.isFinite(v) ? (units[unit] ?? plain)(v) : "gone");
  new Plot(document.getElementById(id), { height, format,
    series: names.map((name, i) => ({ name, color: colors[i %% colors.length], value: (s) => s.values[i] ?? NaN })),
  }).draw(samples);
}
</script>"""


class Prometheus(Process):
    def __init__(self, cluster, rules, folder):
        self._cluster = cluster
        targets = [f"{address(CLIENT_NET, number)}:9478" for number in range(1, NODES + 1)]
        config = pathlib.Path(folder) / "prometheus.yml"
        config.write_text(json.dumps({  # JSON is YAML
            "global": {"scrape_interval": "1s", "scrape_timeout": "1s", "evaluation_interval": "1s"},
            "rule_files": [str(rules)],
            "scrape_configs": [{"job_name": "driftlock", "static_configs": [{"targets": targets}]}]}))
        super().__init__(["prometheus", f"--config.file={config}", f"--storage.tsdb.path={folder}/tsdb",
                          f"--web.listen-address={PROMETHEUS}"], cluster.hub)

    def ask(self, question, **parameters):
        url = f"http://{PROMETHEUS}/api/v1/{question}?{urllib.parse.urlencode(parameters)}"
        return json.loads(curl(url, self._cluster.hub))["data"]["result"]


def label(target, metric):
    text = re.sub(r"{{(\w+)}}", lambda match: metric.get(match[1], ""), target.get("legendFormat") or "value")
    return text.replace(":9478", "")


def series_of(panel, prometheus, until_s):
    """Names, and the values of all at each second."""
    names, at = [], {second: {} for second in range(until_s - SECONDS, until_s + 1)}
    for target in panel["targets"]:
        expression = target["expr"].replace("$instance", ".*")
        for found in prometheus.ask("query_range", query=expression, start=until_s - SECONDS, end=until_s, step=1):
            for second, value in found["values"]:
                at[int(second)][len(names)] = float(value)
            names.append(label(target, found["metric"]))
    return names, [{"ms": second * 1000, "values": values} for second, values in at.items()]


def draw(dashboard, prometheus, sources):
    panels, data = [], []
    until_s = int(time.time()) - 1
    for number, panel in enumerate(dashboard["panels"]):
        place = panel["gridPos"]
        style = (f"grid-column: {place['x'] + 1} / span {place['w']}; "
                 f"grid-row: {place['y'] + 1} / span {place['h']}")
        title = f"<h2>{html.escape(panel['title'])}</h2>"
        body = ""
        if panel["type"] == "stat":
            found = prometheus.ask("query", query=panel["targets"][0]["expr"].replace("$instance", ".*"))
            body = f'<div class="stat">{" ".join(one["value"][1] for one in found)}</div>'
        elif panel["type"] != "row":
            names, samples = series_of(panel, prometheus, until_s)
            body = f'<figure id="panel{number}"></figure>' if names else "<p>nothing</p>"
            if names:
                data.append({"id": f"panel{number}", "height": place["h"] * 38 - 95, "names": names, "colors": COLORS,
                             "samples": samples, "unit": panel["fieldConfig"]["defaults"].get("unit")})
        kind = "row" if panel["type"] == "row" else "panel"
        panels.append(f'<section class="{kind}" style="{style}">{title}{body}</section>')
    return PAGE % {"css": (sources / "page.css").read_text(), "panels": "".join(panels), "data": json.dumps(data),
                   "plot": (sources / "plot.js").read_text().replace("export class", "class")}


def main():
    top, driftlockd, driftlock, cluster_storm, folder = sys.argv[1:6]
    need_namespaces()
    need_etcd()
    need_chromium()
    monitoring = pathlib.Path(top).resolve() / "tools/monitoring"
    arguments = argument_parser().parse_args([driftlockd, driftlock, cluster_storm])
    with contextlib.ExitStack() as stack:
        scratch = stack.enter_context(tempfile.TemporaryDirectory(prefix="driftlock-dashboard.", dir="/dev/shm"))
        settings = {"metrics.address": "0.0.0.0:9478", "predict.mode": "shadow"}
        cluster = stack.enter_context(Cluster(arguments, scratch, settings=settings))
        cluster.wait_balanced((1, 2, 3))
        prometheus = stack.enter_context(Prometheus(cluster, monitoring / "driftlock-rules.yml", scratch))
        prometheus.wait_for("ready to receive web requests")
        stack.enter_context(cluster.storm(workers=8))
        until("all scraped", lambda: len(prometheus.ask("query", query="up == 1")) == NODES)
        time.sleep(SECONDS - 20)
        cluster.nodes[3].send_signal(signal.SIGKILL)
        time.sleep(20)
        page = pathlib.Path(scratch) / "dashboard.html"
        page.write_text(draw(json.loads((monitoring / "grafana-dashboard.json").read_text()), prometheus,
                             pathlib.Path(top).resolve() / "src/node/web/page"), encoding="utf-8")
        browser = stack.enter_context(Browser(cluster.hub))
        browser.open(f"file://{page}")
        browser.show_whole_page()
        assert not browser.complaints()
        browser.screenshot(pathlib.Path(folder) / "dashboard-failover.png")


if __name__ == "__main__":
    main()
