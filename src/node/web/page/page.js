// The status page: asks the node once a second and shows what it says. Read only.
import { address_of, current_view, from_utc, search_query, to_utc } from "./address.js";
import { by_id, count, duration, element, facts, listing, set_text, table, update } from "./dom.js";
import { show_history, show_holders, show_hot, show_lock } from "./locks.js";
import { Plot } from "./plot.js";

const HISTORY_MAX = 900;
const SILENT_AFTER_MS = 3000;
const SIGMAS = 4.5; // of the statistical bound, docs/timekeeping.md

const known = (sample, value) => (sample.state === "LOST" ? NaN : value);
const clock_plot = new Plot(by_id("clock-plot"), {
  height: 230,
  bands: [
    { name: "hard bound", color: "--hard", low: (s) => known(s, s.earliest_ns), high: (s) => known(s, s.latest_ns) },
    { name: "99.9%", color: "--soft", low: (s) => known(s, -SIGMAS * s.sigma_ns), high: (s) => known(s, SIGMAS * s.sigma_ns) },
  ],
  state: (s) => s.state,
  format: duration,
});
const traffic_plot = new Plot(by_id("traffic-plot"), {
  series: [
    { name: "grants", color: "--a", value: (s) => s.grants },
    { name: "releases", color: "--c", value: (s) => s.releases },
    { name: "refusals", color: "--b", value: (s) => s.refusals },
    { name: "rejected datagrams", color: "--d", value: (s) => s.rejected },
  ],
  format: count,
});
const occupancy_plot = new Plot(by_id("occupancy-plot"), {
  series: [
    { name: "sessions", color: "--a", value: (s) => s.sessions },
    { name: "locks", color: "--c", value: (s) => s.locks },
    { name: "waiters", color: "--b", value: (s) => s.waiters },
  ],
  format: count,
});

let samples = [];

// Beside this file, whatever path a proxy serves it under.
async function ask(path) {
  const answer = await fetch(new URL(`../${path}`, import.meta.url), { signal: AbortSignal.timeout(10000) });
  if (answer.status === 429) return null;
  if (!answer.ok) throw new Error(`${path}: ${answer.status}`);
  // Tokens and ids have more digits than a number keeps.
  return JSON.parse((await answer.text()).replace(/([{,]"(?:token|last_token|session_id|waits_for)":)(\d+)/g, '$1"$2"'));
}

async function refresh_history() {
  const newest = samples.length ? samples.at(-1).ms : 0;
  const { fields, samples: rows } = await ask(`api/history?since=${newest}`);
  for (const row of rows) {
    const sample = Object.fromEntries(fields.map((name, i) => [name, row[i]]));
    sample.ms = sample.unix_ms;
    samples.push(sample);
  }
  samples = samples.slice(-HISTORY_MAX);
  for (const plot of [clock_plot, traffic_plot, occupancy_plot]) plot.draw(samples);
}

// The state of the whole service, as text and class.
function verdict(status, deadlocks) {
  if (!status.ready || status.problems.some((problem) => problem.stops_locks)) return ["some locks are not served", "LOST"];
  const warnings = status.problems.length + deadlocks.length;
  return warnings ? [`${warnings} warning${warnings > 1 ? "s" : ""}`, "HOLDOVER"] : ["no problem", "ok"];
}

function readiness({ ready, nodes }) {
  if (!nodes) return ready ? ["ready", "ok"] : ["not ready", "warning"];
  const serving = nodes.filter((node) => node.ready).length;
  return [`${serving} of ${nodes.length} nodes ready`, serving === nodes.length ? "ok" : "warning"];
}

function show_badges(badges) {
  document.title = `${by_id("node").textContent}: ${badges[0][0]}`;
  update(by_id("badges"), badges.map(([text, look]) => element("span", { text, className: `badge ${look}` })));
}

function show_head({ status, clock, waiting }) {
  set_text(by_id("node"), status.node);
  const badges = [verdict(status, waiting.deadlocks ?? []), readiness(status), [`clock ${clock.state}`, clock.state]];
  show_badges(badges);
  update(by_id("problems"), status.problems.map((problem) => {
    const item = element("li", { text: problem.text, className: problem.level === "error" ? "LOST" : "HOLDOVER" });
    item.append(...(problem.details ?? []).map((text) => element("strong", { text })),
      element("small", { text: `Remedy: ${problem.remedy}` }));
    return item;
  }));
  set_text(by_id("facts"),
    `version ${status.version}, epoch ${status.epoch}, up ${duration(status.uptime_s * 1e9)}, ` +
    `${status.port.address} by ${status.port.kind}${status.port.device ? ` (${status.port.device})` : ""}, ` +
    `${count(status.sessions)} of ${count(status.sessions_max)} sessions, ` +
    `${count(status.locks)} of ${count(status.locks_max)} locks`);
}

function show_clock(clock) {
  const pairs = [["source", clock.source], ["frequency", `${Number((clock.frequency_ppb / 1000).toPrecision(3))} ppm`]];
  if (clock.half_width_ns !== undefined) {
    pairs.push(["hard bound", `± ${duration(clock.half_width_ns)}`], ["sigma", duration(clock.sigma_ns)]);
  }
  pairs.push(["samples", `${count(clock.accepted)} accepted, ${count(clock.suspicious)} suspicious, ${count(clock.missed)} missed`]);
  if (clock.steps) pairs.push(["steps", clock.steps]);
  if (clock.trouble) pairs.push(["trouble", clock.trouble]);
  facts(by_id("clock-facts"), pairs);
}

// A section that the node has something to say about is shown; returns whether it has.
function unhide(id, answer) {
  const known = answer !== undefined && answer.error === undefined;
  by_id(id).closest("section").hidden = !known;
  return known;
}

function show_clocks(answer) {
  if (!unhide("clocks", answer)) return;
  facts(by_id("clocks-facts"), [
    ["stage", answer.stage], ["reason", answer.reason],
    ["fused bound", answer.fused_valid ? `± ${duration(answer.fused_half_width_ns)}` : "none"],
    ["false clocks", `${answer.rejected} of ${answer.voters}, at most ${answer.faulty_max} bearable`],
    ["guard time", duration(answer.guard_ns)],
    ["may take ownership", answer.may_take_ownership ? "yes" : "no"],
  ]);
  table(by_id("clocks"), [
    ["node", (row) => (row.self ? `${row.node} (this)` : row.node)],
    ["member", (row) => element("span", { text: row.member, className: row.member })],
    ["clock", (row) => element("span", { text: row.state, className: row.state })],
    ["stage", (row) => row.stage],
    ["verdict", (row) => row.verdict],
    ["weight", (row) => `${Math.round(100 * row.weight)}%`, "number"],
    ["offset", (row) => duration(row.offset_ns), "number"],
    ["bound", (row) => `± ${duration(row.half_width_ns)}`, "number"],
    ["age", (row) => duration(row.age_ns), "number"],
    ["round trip", (row) => (row.round_trip_ns === undefined ? "" : duration(row.round_trip_ns)), "number"],
  ], answer.clocks, "No peer is heard.");
}

// Rows of one shape, by their own names.
function plain_table(target, rows, empty) {
  const text = (value) => (typeof value === "object" ? JSON.stringify(value) : value);
  const columns = Object.keys(rows[0] ?? {}).map((name) => [name.replaceAll("_", " "), (row) => text(row[name])]);
  table(target, columns, rows, empty);
}

function show_cluster(answer, { nodes = [] }) {
  if (!unhide("cluster", answer)) return;
  facts(by_id("cluster-facts"), [
    ["settled", answer.settled ? "yes" : "no"], ["etcd", answer.etcd],
    ["slots taken over here", count(answer.slots_taken_over)], ["handed over", count(answer.slots_moved)],
  ]);
  const if_known = (cell) => (row) => (row.unknown ? "?" : cell(row));
  const state = (row) => (row.unknown ? `unknown: ${row.unknown}` : row.ready ? "ready" : "not ready");
  table(by_id("cluster"), [
    ["node", (row) => `${row.node} ${row.name}${row.node === answer.self ? " (this)" : ""}`],
    ["state", (row) => element("span", { text: state(row), className: row.ready ? "ok" : "warning" })],
    ["address", (row) => answer.nodes.find((each) => each.node === row.node)?.address, "wide-only"],
    ["clock", if_known((row) => element("span", { text: row.clock.state, className: row.clock.state })), "wide-only"],
    ["slots", (row) => count(row.slots), "number"],
    ["locks", if_known((row) => count(row.locks)), "number"],
    ...["waiters", "sessions"].map((name) => [name, if_known((row) => count(row[name])), "number wide-only"]),
    ["up for", if_known((row) => duration(row.uptime_s * 1e9)), "number wide-only"],
  ], nodes, "No node is known.");
}

function show_clients(answer) {
  if (!unhide("clients", answer)) return;
  listing("clients", answer, [
    ["client", (row) => row.name],
    ["sessions", (row) => count(row.sessions), "number"],
    ["holds", (row) => count(row.holding), "number"],
    ["operations", (row) => count(row.operations), "number"],
    ["silent for", (row) => (row.silent_ms === undefined ? "no clock" : duration(row.silent_ms * 1e6)), "number"],
    ["clock off by", (row) => (row.clock_off_ns ? duration(Math.abs(row.clock_off_ns)) : ""), "number wide-only"],
    ["cause", (row) => element("span", { text: row.cause ?? "", className: row.suspect ? "SUSPECT" : "" })],
  ], answer.clients, by_id("word").value ? "No such client has a session." : "No client has a session.");
  unhide("scores", answer);
  table(by_id("scores"), [
    ["client", (row) => row.name],
    ["score", (row) => row.score.toFixed(2), "number"],
    ...["trend", "forest", "svm"].map((name) =>
      [name, (row) => row.detectors && (row.detectors[name]?.toFixed(2) ?? "learning"), "number"]),
  ], answer.clients, "No client has a session.");
  const findings = answer.clients.flatMap((row) => row.findings ?? []);
  update(by_id("findings"), findings.map((each) => element("li", {
    text: `${each.suspect ? "suspect: " : ""}${each.text}`, className: each.suspect ? "suspect" : "",
  })));
}

function show_times(answer) {
  const up_to = (spans, name) => (!spans.count ? "" : spans[name] ? `≤ ${duration(spans[name])}` : "over an hour");
  const columns = (title, kind) => [
    [title, (row) => count(row[kind].count), "number"],
    ["median", (row) => up_to(row[kind], "p50_max_ns"), "number wide-only"],
    ["99%", (row) => up_to(row[kind], "p99_max_ns"), "number"],
  ];
  listing("times", answer, [["namespace", (row) => row.of], ...columns("waits", "waited"), ...columns("holds", "held")],
    (answer.times ?? []).filter((row) => row.waited.count + row.held.count), "No lock has been released yet.");
}

function show_prediction(answer) {
  if (!unhide("predict", answer)) return;
  facts(by_id("predict-facts"), [["mode", answer.mode], ["locks revoked", count(answer.revoked)],
    ["held back by the budget", count(answer.out_of_budget)], ["pauses of this node", count(answer.pauses)]]);
  const rows = Object.entries(answer.actions).map(([action, counts]) => ({
    action: counts.text ?? action, done: counts.done, "dry run": counts.rehearsed,
    outcomes: Object.entries(counts.outcomes).map(([name, times]) => `${name} ${times}`).join(", "),
  }));
  plain_table(by_id("predict"), rows, "Nothing was done.");
}

let shown_query = null; // of the rows that are shown

// A word such as 0:deploy may be a name, or a lock as lists print it.
async function search(view) {
  const found = await ask(`api/search?${search_query(view)}`);
  const [, namespace, q] = view.q.match(/^([^:]+):(.+)$/s) ?? [];
  if (!q || view.namespace || !found?.locks || found.locks.locks?.length || found.history.holds?.length) return found;
  const as_printed = await ask(`api/search?${search_query({ ...view, namespace, q })}`);
  return as_printed?.error ? found : as_printed;
}

function show_found(found, view, state) {
  const part = (name) => (found.error ? found : found[name] ?? state[name]);
  if (view.lock) show_lock(part("locks"), view);
  show_holders(part("locks"), Boolean(view.q || view.namespace));
  show_history(part("history"));
  show_clients(view.lock ? undefined : found.clients ?? state.clients);
}

async function refresh_search(state) {
  const view = current_view();
  if (view.lock) view.namespace ||= "0";
  const address = location.hash;
  const found = await search(view);
  if (address !== location.hash) return;
  if (found) shown_query = search_query(view);
  const is_plain = !(view.q || view.lock || view.namespace);
  if (found) show_found(found, view, state);
  else if (shown_query !== search_query(view)) show_found({ error: "The node is busy with other searches. The page asks again." }, view, state);
  if (!found && is_plain) show_holders(state.locks, false);
}

let silence;
function note_silence() {
  clearTimeout(silence);
  by_id("silence").hidden = false;
  show_badges([["no answer", "LOST"]]);
}

function expect_answer() {
  clearTimeout(silence);
  silence = setTimeout(note_silence, SILENT_AFTER_MS);
}

async function refresh() {
  try {
    expect_answer();
    const state = await ask("api/state");
    expect_answer();
    by_id("silence").hidden = true;
    set_text(by_id("silence").querySelector("time"), new Date().toLocaleTimeString());
    show_head(state);
    show_clock(state.clock);
    show_hot(state.waiting);
    show_clocks(state.clocks);
    show_cluster(state.cluster, state.status);
    show_times(state.times);
    show_prediction(state.predict);
    await refresh_search(state);
    await refresh_history();
    clearTimeout(silence);
  } catch (trouble) {
    console.warn(trouble);
    note_silence();
  }
}

let wake = () => {};
function choose_sections() {
  const { lock, namespace, at } = current_view();
  by_id("lock").hidden = !lock;
  for (const section of document.querySelectorAll(".all-locks")) section.hidden = Boolean(lock);
  by_id("back").href = address_of({ namespace, at });
}

function follow_link() {
  const view = current_view();
  by_id("word").value = view.q;
  by_id("namespace").value = view.namespace;
  by_id("at").value = from_utc(view.at);
  choose_sections();
  if (view.lock) {
    show_lock({ error: "The node has not answered yet." }, view);
    by_id("lock-name").focus();
  }
  wake();
}

by_id("more").addEventListener("toggle", () => clock_plot.draw(samples));
addEventListener("hashchange", follow_link);
by_id("search").addEventListener("submit", (event) => event.preventDefault());
by_id("search").addEventListener("input", (event) => {
  const lock = event.target.id === "word" ? "" : current_view().lock;
  const view = { q: by_id("word").value, lock, namespace: by_id("namespace").value, at: to_utc(by_id("at").value) };
  history.replaceState(null, "", address_of(view));
  choose_sections();
  setTimeout(wake, 250);
});
follow_link();

for (;;) {
  await refresh();
  await new Promise((done) => setTimeout(wake = done, 1000));
}
