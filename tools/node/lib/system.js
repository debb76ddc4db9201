"use strict";
const fs = require("node:fs");

const MAPS = "/proc/self/maps";

/** The folder of the addon that fits this process, such as "linux-x64" or "linux-x64-musl". */
function systemName() {
  const hasMusl = fs.existsSync(MAPS) && fs.readFileSync(MAPS, "utf8").includes("ld-musl-");
  return `${process.platform}-${process.arch}${hasMusl ? "-musl" : ""}`;
}

module.exports = { systemName };
