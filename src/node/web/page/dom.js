// The page's elements. An update changes only what has changed, so selected text and the keyboard's focus stay.

/** @param {string} id */
export const by_id = (id) => document.getElementById(id);

/** @param {number} ns */
export function duration(ns) {
  const size = Math.abs(ns);
  for (const [unit, length] of [["days", 86400e9], ["h", 3600e9], ["min", 60e9], ["s", 1e9], ["ms", 1e6], ["µs", 1e3]]) {
    if (size >= length) return `${Number((ns / length).toPrecision(3))} ${unit}`;
  }
  return ns === 0 ? "0" : `${Math.round(ns)} ns`;
}

/** @param {number} value */
export const count = (value) => value.toLocaleString("en", { maximumFractionDigits: 2 });

/**
 * @param {string} name
 * @param {{text?: string, className?: string}} [properties]
 */
export function element(name, { text = "", className = "" } = {}) {
  const made = document.createElement(name);
  made.textContent = text;
  made.className = className;
  return made;
}

/**
 * @param {Node} shown
 * @param {Node} fresh
 */
function copy_changes(shown, fresh) {
  if (shown instanceof Text) {
    if (shown.data !== fresh.data) shown.data = fresh.data;
    return;
  }
  for (const name of ["className", "href", "colSpan"]) {
    if (shown[name] !== fresh[name]) shown[name] = fresh[name];
  }
  if (shown.style.width !== fresh.style.width) shown.style.width = fresh.style.width;
  if (shown.dataset.label !== fresh.dataset.label) shown.dataset.label = fresh.dataset.label ?? "";
  update(shown, [...fresh.childNodes]);
}

/**
 * Gives `target` these children. Each replaces the one with its `data-key`, or else the one at its place.
 * @param {Element} target
 * @param {Node[]} children
 */
export function update(target, children) {
  const key_of = (node, place) => node.dataset?.key ?? `${node.nodeName} ${place}`;
  const unused = new Map([...target.childNodes].map((node, place) => [key_of(node, place), node]));
  const wanted = children.map((fresh, place) => {
    const shown = unused.get(key_of(fresh, place));
    unused.delete(key_of(fresh, place));
    if (shown) copy_changes(shown, fresh);
    return shown ?? fresh;
  });
  const focused = document.activeElement;
  for (const node of [...target.childNodes]) if (!wanted.includes(node)) node.remove();
  wanted.forEach((node, place) => {
    if (target.childNodes[place] !== node) target.insertBefore(node, target.childNodes[place] ?? null);
  });
  if (focused !== document.activeElement) focused.focus({ preventScroll: true }); // a row has moved
}

/**
 * @param {Element} target
 * @param {string} text
 */
export const set_text = (target, text) => update(target, [new Text(text)]);

/**
 * @param {Element} target
 * @param {[string, string | number][]} pairs
 */
export function facts(target, pairs) {
  update(target, pairs.map(([name, value]) => {
    const pair = document.createElement("div");
    pair.append(element("dt", { text: name }), element("dd", { text: value }));
    return pair;
  }));
}

/** @typedef {[string, (row: any) => Node | string | number | undefined, string?]} Column Its title, cell and classes. */

/**
 * @param {Element} target
 * @param {Column[]} columns
 * @param {any[]} rows A row's `id` names it from one update to the next.
 * @param {string} empty
 * @param {string} [caption]
 */
export function table(target, columns, rows, empty, caption = "") {
  const head = element("tr", { className: "titles" });
  head.append(...columns.map(([title, , className = ""]) => element("th", { text: title, className })));
  const body = rows.map((row) => {
    const line = document.createElement("tr");
    if (row.id !== undefined) line.dataset.key = row.id;
    line.append(...columns.map(([title, cell, className = ""]) => {
      const value = cell(row) ?? "";
      const made = element("td", { className });
      made.dataset.label = title;
      if (value !== "") made.append(value instanceof Node ? value : String(value));
      return made;
    }));
    return line;
  });
  if (rows.length === 0) {
    const cell = element("td", { text: empty, className: "empty" });
    cell.colSpan = columns.length;
    body.push(document.createElement("tr"));
    body[0].append(cell);
  }
  update(target, [head, ...body, ...(caption ? [element("caption", { text: caption })] : [])]);
}

/**
 * A table of an answer that may be incomplete. Then it never claims that there is nothing.
 * @param {string} id
 * @param {{error?: string, incomplete?: string, truncated?: boolean}} answer
 * @param {Column[]} columns
 * @param {any[]} rows
 * @param {string} empty
 * @param {string} [more] What to say if the answer is cut.
 */
export function listing(id, answer, columns, rows, empty, more = "There are more: narrow the search.") {
  const notes = [answer.incomplete && `Not all is known: ${answer.incomplete}.`, answer.truncated && more];
  table(by_id(id), columns, rows, answer.error ?? (answer.incomplete ? "Unknown." : empty), notes.filter(Boolean).join(" "));
}
