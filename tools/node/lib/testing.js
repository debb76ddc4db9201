"use strict";
// A private node for a program's own tests. It needs the programs `driftlock` and `driftlockd`.
const { execFile, spawn } = require("node:child_process");
const { once } = require("node:events");
const path = require("node:path");
const { createInterface } = require("node:readline");
const { promisify } = require("node:util");
const { LockManager } = require("./manager.js");

const SCRIPT = "printenv DRIFTLOCK_SERVER DRIFTLOCK_KEY_FILE; read -r _"; // the node ends with that input

/** @type {typeof import("../index.js").privateNode} */
async function privateNode(test, ...options) {
  const words = ["--config", "/dev/null", "dev", ...options.map((each) => `--set=${each}`), "--", "sh", "-c", SCRIPT];
  const child = spawn("driftlock", words, { stdio: ["pipe", "pipe", "inherit"] });
  await once(child, "spawn");
  const ended = once(child, "exit");
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const [server, keyFile] = [(await lines.next()).value, (await lines.next()).value];
  if (!server || !keyFile) throw new Error("the private node does not start; the standard error has the cause");
  const locks = new LockManager({ server, keyFile });
  test.after(async () => {
    await locks.close();
    child.stdin.end();
    await ended;
  });
  const admin = ["--config", "/dev/null", "--admin", path.join(path.dirname(keyFile), "admin.sock")];
  return {
    server,
    keyFile,
    locks,
    async loseLock(name, namespace = 0) {
      await promisify(execFile)("driftlock", [...admin, `--namespace=${namespace}`, "force-release", "--now", "--", name]);
    },
  };
}

module.exports = { privateNode };
