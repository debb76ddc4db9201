// The tables about locks: the hottest, the holders, one lock with its queue, and the history.
import { address_of, current_view, local_text } from "./address.js";
import { by_id, count, duration, element, facts, listing, set_text, update } from "./dom.js";

const HOLDERS_SHOWN = 50;

// Describes a holder or waiter by its own description, if it gave one.
function who(claimant) {
  const known = [claimant.who, claimant.address].filter(Boolean).join(", ");
  const kept = claimant.kept_for ? `, kept for: ${claimant.kept_for}` : claimant.kept_until_ns ? ", kept" : "";
  return `${claimant.name}${known ? ` (${known})` : ""}${kept}${claimant.priority ? `, priority ${claimant.priority}` : ""}`;
}

// As the command prints them: control and direction characters could disguise a name.
const escaped = (text) => text.replace(/[\p{Cc}\p{Bidi_Control}\u2028\u2029\ufeff]/gu, (found) => {
  const digits = found.charCodeAt(0).toString(16).padStart(4, "0");
  return found === "\n" ? "\\n" : found < "\x80" ? `\\x${digits.slice(2)}` : `\\u${digits}`;
});

const label_of = (lock) => `${lock.namespace_name ?? lock.namespace}:${escaped(lock.key)}`;

function link_to(lock) {
  const link = element("a", { text: label_of(lock), className: "key" });
  link.href = address_of({ lock: lock.pool ?? lock.key, namespace: String(lock.namespace), at: current_view().at });
  return link;
}

function some_of(claimants, total = claimants.length) {
  return claimants.map(who).join("; ") + (total > claimants.length ? `; and ${count(total - claimants.length)} more` : "");
}

const HOLDER_COLUMNS = [
  ["holder", who, "who"],
  ["token", (row) => row.token, "number token"],
  ["held for", (row) => (row.may_be_older ? "at least " : "") + duration(row.since_ms * 1e6), "number"],
  ["ends in", (row) => (row.remaining_ms === undefined ? "no clock" : duration(row.remaining_ms * 1e6)), "number"],
];

/** @param {any} answer To `holders` with `hottest`. */
export function show_hot(answer) {
  const { locks, deadlocks = [] } = answer;
  const rows = locks.map((lock) => ({ ...lock, id: label_of(lock), queue: lock.queue ?? [] }))
    .sort((a, b) => Boolean(b.rising) - Boolean(a.rising) || b.waiters - a.waiters);
  const most = Math.max(1, ...rows.map((lock) => lock.waiters));
  const bar = (lock) => {
    const made = element("span", { className: "bar" });
    made.style.width = `${Math.max(2, (lock.waiters / most) * 160)}px`;
    return made;
  };
  listing("hot", answer, [
    ["lock", link_to],
    ["held by", (lock) => some_of(lock.holders.slice(0, 2), lock.holder_count ?? lock.holders.length) || "nobody", "who"],
    ["for", (lock) => (lock.holders.length ? duration(lock.holders[0].since_ms * 1e6) : ""), "number"],
    ["waiting", (lock) => count(lock.waiters), "number"],
    ["", bar, "wide-only"],
    ["next", (lock) => some_of(lock.queue.slice(0, 1)), "who wide-only"],
    ["longest wait", (lock) => duration(Math.max(0, ...lock.queue.map((waiter) => waiter.waited_ms)) * 1e6), "number wide-only"],
    ["expected wait", (lock) => (lock.expected_wait_ns ? duration(lock.expected_wait_ns) : ""), "number wide-only"],
    ["contention", (lock) => element("span", { text: lock.rising ? "rising" : "", className: "suspect" }), "wide-only"],
  ], rows, "Nobody waits.", "Other locks have waiters too, but no more than these.");
  update(by_id("deadlocks"), deadlocks.map((cycle) => element("p", {
    text: "Deadlock: " + cycle.map((edge) =>
      `session ${edge.session_id} waits for ${edge.waits_for} (${label_of(edge)}, ${duration(edge.waited_ms * 1e6)})`).join("; "),
  })));
}

/**
 * @param {any} answer To `holders`.
 * @param {boolean} is_filtered
 */
export function show_holders(answer, is_filtered) {
  const rows = (answer.locks ?? []).flatMap((lock) => lock.holders.map((holder) => ({ ...holder, lock, id: `${label_of(lock)} ${holder.token}` })));
  rows.sort((a, b) => b.since_ms - a.since_ms);
  listing("holders", { ...answer, truncated: answer.truncated || rows.length > HOLDERS_SHOWN },
    [["lock", (row) => link_to(row.lock)], HOLDER_COLUMNS[0], ["mode", (row) => row.lock.mode], ...HOLDER_COLUMNS.slice(1)],
    rows.slice(0, HOLDERS_SHOWN), is_filtered ? "No such lock is held." : "Nothing is held.",
    "There are more holds: narrow the search, or open a lock.");
}

// A pool is shown as one lock, with the holders of its items.
function as_one(locks) {
  const items = locks.filter((lock) => lock.pool);
  if (!items.length) return locks[0];
  const holders = items.flatMap((lock) => lock.holders.map((holder) => ({ ...holder, item: escaped(lock.item) })));
  const { namespace, namespace_name, node, pool } = items[0];
  const queue = locks.flatMap((lock) => lock.queue ?? []);
  const waiters = locks.reduce((sum, lock) => sum + lock.waiters, 0);
  return { namespace, namespace_name, node, key: pool, mode: "pool", holders, queue, waiters };
}

/**
 * @param {any} answer To `holders` with `key` and `queues`.
 * @param {import("./address.js").View} view
 */
export function show_lock(answer, view) {
  const lock = as_one(answer.locks ?? []) ?? { namespace: view.namespace, key: view.lock, holders: [], waiters: 0 };
  const { holders, queue = [], holder_count = holders.length } = lock;
  set_text(by_id("lock-name"), label_of(lock));
  facts(by_id("lock-facts"), [
    ["mode", lock.mode], ["size", lock.permits_max], ["node", lock.node],
    ["expected wait", lock.expected_wait_ns && duration(lock.expected_wait_ns)], ["contention", lock.rising && "rising"],
  ].filter(([, value]) => value));
  const part = (shown, total) => ({ ...answer, truncated: shown < total });
  const first = (shown, total) => `These are the first ${count(shown)} of ${count(total)}.`;
  listing("lock-holders", part(holders.length, holder_count),
    [...(lock.mode === "pool" ? [["item", (row) => row.item]] : []), ...HOLDER_COLUMNS, ...(lock.permits_max ? [["permits", (row) => row.permits, "number"]] : [])],
    holders.map((holder) => ({ ...holder, id: holder.token })), "Nobody holds it.", first(holders.length, holder_count));
  listing("lock-queue", part(queue.length, queue.length && lock.waiters), [
    ["place", (row) => row.place, "number"], ["waiter", who, "who"], ["for", (row) => duration(row.waited_ms * 1e6), "number"],
  ], queue.map((waiter, i) => ({ ...waiter, place: i + 1 })),
  lock.waiters ? `${count(lock.waiters)} wait, and its node does not name them.` : "Nobody waits.", first(queue.length, lock.waiters));
}

/** @param {any} answer To `history`. */
export function show_history(answer) {
  const { holds = [], failed_waits = [], gaps = [], tai_offset_ns } = answer;
  const middle = (time) => (time.earliest_ns + (time.latest_ns ?? time.earliest_ns)) / 2;
  const date = (tai_ns) => (tai_ns ? local_text((tai_ns - tai_offset_ns) / 1e6).replace("T", " ") : "");
  const hold_row = (hold) => {
    const exact = hold.ended?.latest_ns && !["unknown", "moved"].includes(hold.state);
    const length = hold.ended && Math.max(0, (exact ? middle(hold.ended) : hold.ended.earliest_ns) - middle(hold.began));
    return {
      id: `${label_of(hold)} ${hold.token ?? `${hold.session_id} ${hold.began.earliest_ns}`}`,
      at: middle(hold.began), from: (hold.may_be_older ? "by " : "") + date(middle(hold.began)), lock: link_to(hold),
      what: who(hold) + (hold.reason ? `, ${hold.reason.replaceAll("_", " ")}` : "") + (hold.cause ? `: ${hold.cause}` : "") +
        (hold.successor ? `; the lock went to ${hold.successor}` : "") + (hold.count > 1 ? `, ${count(hold.count)} short holds` : "") +
        (hold.nodes?.length > 1 ? `, moved from node ${hold.nodes.join(" to ")}` : ""),
      length: hold.token && hold.ended && (exact && !hold.may_be_older ? "" : "at least ") + duration(length),
      waited: hold.may_be_older ? "?" : hold.waited_us ? duration(hold.waited_us * 1e3) : "no", token: hold.token, state: hold.state,
    };
  };
  const gap_row = (gap) => ({
    id: `gap ${gap.node} ${gap.cause} ${gap.earliest_ns}`, at: gap.earliest_ns ?? gap.latest_ns, from: date(gap.earliest_ns), state: "gap",
    what: element("span", { text: `Until ${date(gap.latest_ns) || "now"}: ${gap.text}`, className: "gap" }),
  });
  listing("history", { ...answer, truncated: answer.truncated || answer.waits_truncated }, [
    ["from", (row) => row.from], ["lock", (row) => row.lock], ["client", (row) => row.what, "who"],
    ["token", (row) => row.token, "number token"], ["waited", (row) => row.waited, "number"],
    ["held for", (row) => row.length, "number"],
    ["end", (row) => element("span", { text: row.state.replace("_", " "), className: row.state }), "number"],
  ], [...[...holds, ...failed_waits].map(hold_row), ...gaps.map(gap_row)].sort((a, b) => b.at - a.at),
  "Nobody held such a lock then.", "There are earlier entries: narrow the search, or choose a time.");
}
