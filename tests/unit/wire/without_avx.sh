#!/bin/sh
# The tests of MAC and ciphers on emulated processors that name AVX while the kernel has turned it off, and on one
# without SSE4. usage: without_avx.sh TEST_WIRE
set -eu
if ! command -v qemu-x86_64 >/dev/null; then
  echo 'skipped: qemu-x86_64 is not installed (apt-get install qemu-user)'
  exit 77
fi
for processor in Haswell,-xsave SandyBridge,-xsave core2duo; do
  echo "$processor"
  qemu-x86_64 -cpu "$processor" "$1" --gtest_brief=1
done
