"use strict";

class LockError extends Error {
  /**
   * @param {string} code
   * @param {string} message
   */
  constructor(code, message) {
    super(message);
    this.name = "LockError";
    this.code = code;
  }
}

/**
 * @param {unknown} error
 * @param {string[]} codes
 */
function hasCode(error, ...codes) {
  return error instanceof LockError && codes.includes(error.code);
}

exports.LockError = LockError;
exports.hasCode = hasCode;
