"use strict";
const { LockError } = require("./lib/errors.js");
const { LockManager } = require("./lib/manager.js");
const { reportProgress, reportUsage } = require("./lib/reports.js");

/** @type {import("./index.js").LockManager} */
const locks = new LockManager();

/** @type {typeof import("./index.js").privateNode} */
const privateNode = (test, ...options) => require("./lib/testing.js").privateNode(test, ...options);

module.exports = { LockError, LockManager, locks, privateNode, reportProgress, reportUsage };
