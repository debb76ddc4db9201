// Reads and writes the current view in the page's address, so that any view can be shared.

/**
 * @typedef {object} View An empty field selects nothing.
 * @property {string} q A word to search for.
 * @property {string} lock The whole name of one lock.
 * @property {string} namespace A number or a name.
 * @property {string} at A minute or second of the history, in UTC.
 */

/** @returns {View} */
export function current_view() {
  return { q: "", lock: "", namespace: "", at: "", ...Object.fromEntries(new URLSearchParams(location.hash.slice(1))) };
}

/** @param {Partial<View>} view */
export function address_of(view) {
  return `${location.href.split("#")[0]}#${new URLSearchParams(Object.entries(view).filter(([, value]) => value !== ""))}`;
}

/**
 * A time such as 2026-03-02T03:12:45.000, in this browser's time zone.
 * @param {number} unix_ms
 */
export function local_text(unix_ms) {
  return new Date(unix_ms - new Date(unix_ms).getTimezoneOffset() * 60e3).toISOString().slice(0, -1);
}

/** @param {string} local The value of the field for a time. */
export const to_utc = (local) => local && `${new Date(local).toISOString().slice(0, local.length)}Z`;

/** @param {string} utc */
export const from_utc = (utc) => (Number.isNaN(Date.parse(utc)) ? "" : local_text(Date.parse(utc)).slice(0, utc.length - 1));

/**
 * The parameters of api/search.
 * @param {View} view
 */
export function search_query({ at, ...rest }) {
  const from = Date.parse(at);
  const span = Number.isNaN(from) ? {} : { from, to: from + (at.length > "2026-03-02T03:12Z".length ? 1000 : 60000) };
  return new URLSearchParams({ ...rest, ...span }).toString();
}
