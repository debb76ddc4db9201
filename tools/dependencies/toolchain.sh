# shellcheck shell=bash
# For the scripts that build. The tools that install-toolchain installed, if there are any, come first on the PATH.
TOOLCHAIN=/usr/local/lib/driftlock-toolchain
[[ :$PATH: == *":$TOOLCHAIN/bin:"* ]] || PATH=$TOOLCHAIN/bin:$PATH

# Prints the value of CC or CXX for a build by Clang, with the C++ library of the GCC on the PATH.
clang_command() { # clang or clang++
  local launcher
  launcher=$(command -v ccache || true)
  echo "${launcher:+$launcher }$1-22 --gcc-install-dir=$(dirname "$(c++ -print-libgcc-file-name)")"
}
