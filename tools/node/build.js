// Builds the addon when npm installs the package from git. It links the libdriftlock that pkg-config finds.
"use strict";
const { execFileSync } = require("node:child_process");
const fs = require("node:fs");
const path = require("node:path");
const { systemName } = require("./lib/system.js");

if (process.platform !== "linux") process.exit(0); // the package's first call says what is supported

const top = path.join(__dirname, "../..");
const { version } = JSON.parse(fs.readFileSync(path.join(top, "package.json"), "utf8"));

/** @param {string[]} options */
function pkgConfig(...options) {
  try {
    return execFileSync("pkg-config", [...options, `driftlock >= ${version}`], { encoding: "utf8" }).split(/\s+/).filter(Boolean);
  } catch (cause) {
    throw new Error(`an installation from git needs pkg-config and libdriftlock-dev ${version}; a release's tarball does not`, { cause });
  }
}

const folder = path.join(__dirname, "native", systemName());
const paths = pkgConfig("--libs-only-L").map((option) => `-Wl,-rpath,${option.slice(2)}`);
fs.mkdirSync(folder, { recursive: true });
execFileSync(
  process.env.CXX || "c++",
  ["-std=c++23", "-O2", "-shared", "-fPIC", "-fvisibility=hidden", "-pthread", "-Wl,-z,nodelete", `-I${top}/src/api`, ...paths,
    "-o", path.join(folder, "driftlock_addon.node"), path.join(__dirname, "addon/addon.cpp"), ...pkgConfig("--libs")],
  { stdio: "inherit" },
);
