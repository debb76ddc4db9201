// The status page: asks the node once a second and shows what it says. Read only.
import { Plot } from "./plot.js";

const HISTORY_MAX = 900;
const SIGMAS = 4.5; // of the statistical bound, docs/timekeeping.md

const by_id = (id) => document.getElementById(id);
const is_filtered = () => Boolean(by_id("word").value || by_id("namespace").value);

export function duration(ns) {
  const size = Math.abs(ns);
  for (const [unit, length] of [["days", 86400e9], ["h", 3600e9], ["min", 60e9], ["s", 1e9], ["ms", 1e6], ["µs", 1e3]]) {
    if (size >= length) return `${Number((ns / length).toPrecision(3))} ${unit}`;
  }
  return ns === 0 ? "0" : `${Math.round(ns)} ns`;
}
const count = (value) => value.toLocaleString("en", { maximumFractionDigits: 2 });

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

function element(name, { text = "", className = "" } = {}) {
  const made = document.createElement(name);
  made.textContent = text;
  made.className = className;
  return made;
}

function facts(target, pairs) {
  target.replaceChildren(...pairs.map(([name, value]) => {
    const pair = document.createElement("div");
    pair.append(element("dt", { text: name }), element("dd", { text: value }));
    return pair;
  }));
}

// columns: [[title, cell(row)]]; a cell is text, a number, or an element.
function table(target, columns, rows, empty) {
  const head = document.createElement("tr");
  head.append(...columns.map(([title, , className = ""]) => element("th", { text: title, className })));
  const body = rows.map((row) => {
    const line = document.createElement("tr");
    line.append(...columns.map(([, cell, className = ""]) => {
      const value = cell(row);
      const made = element("td", { className });
      made.append(value instanceof Node ? value : String(value ?? ""));
      return made;
    }));
    return line;
  });
  if (rows.length === 0) {
    const line = document.createElement("tr");
    const cell = element("td", { text: empty, className: "empty" });
    cell.colSpan = columns.length;
    line.append(cell);
    body.push(line);
  }
  target.replaceChildren(head, ...body);
}

// Describes a holder or waiter by its own description, if it gave one.
function who(claimant) {
  const known = [claimant.who, claimant.address].filter(Boolean).join(", ");
  const kept = claimant.kept_for ? `, kept for: ${claimant.kept_for}` : claimant.kept_until_ns ? ", kept" : "";
  return `${claimant.name}${known ? ` (${known})` : ""}${kept}`;
}

// As the command prints them: control and direction characters could disguise a name.
const escaped = (text) => text.replace(/[\p{Cc}\p{Bidi_Control}\u2028\u2029\ufeff]/gu, (found) => {
  const digits = found.charCodeAt(0).toString(16).padStart(4, "0");
  return found === "\n" ? "\\n" : found < "\x80" ? `\\x${digits.slice(2)}` : `\\u${digits}`;
});

// A link to the search for that lock.
function name_of(lock) {
  const link = element("a", { text: `${lock.namespace_name ?? lock.namespace}:${escaped(lock.key)}`, className: "key" });
  link.href = `${location.href.split("#")[0]}#${new URLSearchParams({ q: lock.key.slice(0, 200) })}`;
  return link;
}

// A table of an answer that may be incomplete. Then it never claims that there is nothing.
function listing(id, answer, columns, rows, empty) {
  table(by_id(id), columns, rows, answer.error ?? (answer.incomplete ? "Unknown." : empty));
  const notes = [answer.incomplete && `Not all is known: ${answer.incomplete}.`, answer.truncated && "There are more: narrow the search."];
  if (notes.some(Boolean)) by_id(id).append(element("caption", { text: notes.filter(Boolean).join(" ") }));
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

function show_head({ status, clock, waiting }) {
  by_id("node").textContent = status.node;
  const badges = [verdict(status, waiting.deadlocks ?? []), readiness(status), [`clock ${clock.state}`, clock.state]];
  document.title = `${status.node}: ${badges[0][0]}`;
  by_id("badges").replaceChildren(...badges.map(([text, look]) => element("span", { text, className: `badge ${look}` })));
  by_id("problems").replaceChildren(...status.problems.map((problem) => {
    const item = element("li", { text: problem.text, className: problem.level === "error" ? "LOST" : "HOLDOVER" });
    item.append(...(problem.details ?? []).map((text) => element("strong", { text })),
      element("small", { text: `Remedy: ${problem.remedy}` }));
    return item;
  }));
  by_id("facts").textContent =
    `version ${status.version}, epoch ${status.epoch}, up ${duration(status.uptime_s * 1e9)}, ` +
    `${status.port.address} by ${status.port.kind}${status.port.device ? ` (${status.port.device})` : ""}, ` +
    `${count(status.sessions)} of ${count(status.sessions_max)} sessions, ` +
    `${count(status.locks)} of ${count(status.locks_max)} locks`;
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

function show_hot(answer) {
  const { locks, deadlocks = [] } = answer;
  const rows = [...locks].sort((a, b) => Boolean(b.rising) - Boolean(a.rising) || b.waiters - a.waiters).slice(0, 20);
  const most = Math.max(1, ...rows.map((lock) => lock.waiters));
  const bar = (lock) => {
    const made = element("span", { className: "bar" });
    made.style.width = `${Math.max(2, (lock.waiters / most) * 160)}px`;
    return made;
  };
  const longest = (lock) => Math.max(0, ...(lock.queue ?? []).map((waiter) => waiter.waited_ms));
  listing("hot", answer, [
    ["lock", name_of],
    ["held by", (lock) => lock.holders.map(who).join("; ") || "nobody", "who"],
    ["for", (lock) => (lock.holders.length ? duration(lock.holders[0].since_ms * 1e6) : ""), "number"],
    ["waiting", (lock) => count(lock.waiters), "number"],
    ["", bar, "wide-only"],
    ["longest wait", (lock) => duration(longest(lock) * 1e6), "number wide-only"],
    ["expected wait", (lock) => (lock.expected_wait_ns ? duration(lock.expected_wait_ns) : ""), "number wide-only"],
    ["contention", (lock) => element("span", { text: lock.rising ? "rising" : "", className: "suspect" }), "wide-only"],
  ], rows, "Nobody waits.");
  by_id("deadlocks").replaceChildren(...deadlocks.map((cycle) => element("p", {
    text: "Deadlock: " + cycle.map((edge) =>
      `session ${edge.session_id} waits for ${edge.waits_for} (${edge.namespace_name ?? edge.namespace}:${edge.key}, ${duration(edge.waited_ms * 1e6)})`).join("; "),
  })));
}

function show_holders(answer) {
  const rows = answer.locks.flatMap((lock) => lock.holders.map((holder) => ({ ...holder, lock })));
  rows.sort((a, b) => b.since_ms - a.since_ms);
  listing("holders", answer, [
    ["lock", (row) => name_of(row.lock)],
    ["holder", who, "who"],
    ["mode", (row) => row.lock.mode, "wide-only"],
    ["token", (row) => row.token, "number wide-only"],
    ["held for", (row) => (row.may_be_older ? "at least " : "") + duration(row.since_ms * 1e6), "number"],
    ["ends in", (row) => (row.remaining_ms === undefined ? "no clock" : duration(row.remaining_ms * 1e6)), "number"],
  ], rows.slice(0, 50), is_filtered() ? "No such lock is held." : "Nothing is held.");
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

function show_holds(answer) {
  const { holds = [], gaps = [], tai_offset_ns } = answer;
  const middle = (time) => (time.earliest_ns + (time.latest_ns ?? time.earliest_ns)) / 2;
  const date = (tai_ns) => {
    if (!tai_ns) return "";
    const when = new Date((tai_ns - tai_offset_ns) / 1e6);
    return new Date(when - when.getTimezoneOffset() * 60e3).toISOString().replace("T", " ").slice(0, -1);
  };
  const hold_row = (hold) => {
    const exact = hold.ended?.latest_ns && !["unknown", "moved"].includes(hold.state);
    const length = hold.ended && Math.max(0, (exact ? middle(hold.ended) : hold.ended.earliest_ns) - middle(hold.began));
    return {
      at: middle(hold.began), from: (hold.may_be_older ? "by " : "") + date(middle(hold.began)), lock: name_of(hold),
      what: who(hold) + (hold.reason ? `, ${hold.reason.replaceAll("_", " ")}` : "") + (hold.cause ? `: ${hold.cause}` : "") +
        (hold.successor ? `; the lock went to ${hold.successor}` : "") + (hold.count > 1 ? `, ${count(hold.count)} short holds` : "") +
        (hold.nodes?.length > 1 ? `, moved from node ${hold.nodes.join(" to ")}` : ""),
      length: hold.ended && (exact && !hold.may_be_older ? "" : "at least ") + duration(length),
      waited: hold.may_be_older ? "?" : hold.waited_us ? duration(hold.waited_us * 1e3) : "no", token: hold.token, state: hold.state,
    };
  };
  const gap_row = (gap) => ({
    at: gap.earliest_ns ?? gap.latest_ns, from: date(gap.earliest_ns), state: "gap",
    what: element("span", { text: `Until ${date(gap.latest_ns) || "now"}: ${gap.text}`, className: "gap" }),
  });
  listing("history", answer, [
    ["from", (row) => row.from], ["lock", (row) => row.lock], ["holder", (row) => row.what, "who"],
    ["token", (row) => row.token, "number wide-only"], ["waited", (row) => row.waited, "number wide-only"],
    ["held for", (row) => row.length, "number wide-only"],
    ["end", (row) => element("span", { text: row.state, className: row.state }), "number"],
  ], [...holds.map(hold_row), ...gaps.map(gap_row)].sort((a, b) => b.at - a.at), "Nobody held such a lock then.");
}

function search_query() {
  const query = new URLSearchParams({ q: by_id("word").value });
  if (by_id("namespace").value) query.set("namespace", by_id("namespace").value);
  const at = by_id("at").value;
  if (at) { // the whole minute, if no seconds are given
    query.set("from", Date.parse(at));
    query.set("to", Date.parse(at) + (at.length > 16 ? 1000 : 60000));
  }
  return query.toString();
}

async function refresh_search(state) {
  const query = search_query();
  const found = await ask(`api/search?${query}`);
  if (query !== search_query() || (!found && is_filtered())) return;
  show_holders(found?.error ? { ...found, locks: [] } : found?.locks ?? state.locks);
  show_clients(found?.clients ?? state.clients);
  if (found) show_holds(found.history ?? found);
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
  by_id("findings").replaceChildren(...findings.map((each) => element("li", {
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

async function refresh() {
  try {
    const state = await ask("api/state");
    show_head(state);
    show_clock(state.clock);
    show_hot(state.waiting);
    show_clocks(state.clocks);
    show_cluster(state.cluster, state.status);
    show_times(state.times);
    show_prediction(state.predict);
    await refresh_search(state);
    await refresh_history();
    by_id("silence").hidden = true;
    by_id("silence").querySelector("time").textContent = new Date().toLocaleTimeString();
  } catch (trouble) {
    console.warn(trouble);
    by_id("silence").hidden = false;
  }
}

let wake = () => {};
function follow_link() {
  by_id("word").value = new URLSearchParams(location.hash.slice(1)).get("q") ?? "";
  wake();
}
by_id("more").addEventListener("toggle", () => clock_plot.draw(samples));
addEventListener("hashchange", follow_link);
by_id("search").addEventListener("submit", (event) => event.preventDefault());
by_id("search").addEventListener("input", () => {
  history.replaceState(null, "", `${location.href.split("#")[0]}#${new URLSearchParams({ q: by_id("word").value })}`);
  setTimeout(wake, 250);
});
follow_link();

for (;;) {
  await refresh();
  await new Promise((done) => setTimeout(wake = done, 1000));
}
