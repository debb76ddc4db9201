// A set for entries that come and go with every request. A Set or a Map would leave a chain of its former tables to
// the collector, which then took a third of the time of a lock.
"use strict";

/** @template T */
class Bag {
  /** @type {(T | undefined)[]} */
  #entries = [];
  /** @type {number[]} */
  #free = [];

  get size() {
    return this.#entries.length - this.#free.length;
  }

  /**
   * Returns the entry's place, which another entry may get after delete().
   * @param {T} entry
   */
  add(entry) {
    const place = this.#free.pop() ?? this.#entries.length;
    this.#entries[place] = entry;
    return place;
  }

  /** @param {number} place */
  at(place) {
    return this.#entries[place];
  }

  /**
   * False unless that entry is at that place.
   * @param {number} place
   * @param {T} entry
   */
  delete(place, entry) {
    if (this.#entries[place] !== entry) return false;
    this.#entries[place] = undefined;
    this.#free.push(place);
    return true;
  }

  values() {
    return this.#entries.filter((entry) => entry !== undefined);
  }
}

exports.Bag = Bag;
