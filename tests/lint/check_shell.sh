#!/usr/bin/env bash
# Runs ShellCheck over the shell scripts that old_files.txt does not name. usage: check_shell.sh TOP
set -euo pipefail
cd "$1"
grep -rlIzP --exclude-dir=__pycache__ '\A#!.*\b(ba)?sh\n' tools tests | grep -vxFf tests/lint/old_files.txt |
  xargs -t shellcheck
