"use strict";
const { LockError } = require("./lib/errors.js");
const { LockManager } = require("./lib/manager.js");
const { reportProgress, reportUsage } = require("./lib/reports.js");

/** @type {import("./index.js").LockManager} */
const locks = new LockManager();

module.exports = { LockError, LockManager, locks, reportProgress, reportUsage };
