#!/usr/bin/env bash
# Builds docs/examples/turn as a user would, outside the checkout: programs c, cpp, python, go and rust.
# usage: build_programs.sh package|git REPOSITORY FOLDER
set -euo pipefail
repository=$2
# shellcheck disable=SC1091
. "$repository/tools/dependencies/toolchain.sh"
mkdir -p "$3/bin"
cd "$3"
cp "$repository"/docs/examples/turn/* .

build_rust() { # how Cargo finds the crate
  printf '%s\n' '[package]' 'name = "rust"' 'version = "1.0.0"' 'edition = "2021"' \
    '[[bin]]' 'name = "rust"' 'path = "turn.rs"' '[dependencies]' "driftlock = { $1 }" >Cargo.toml
  cargo build
  cp target/debug/rust bin/
}

from_packages() {
  local flags
  read -ra flags < <(pkg-config --cflags --libs driftlock)
  cc -Wall -Werror turn.c "${flags[@]}" -o bin/c
  # A program may be C++20, and built by Debian's compiler.
  /usr/bin/c++ -std=c++20 -fno-exceptions -Wall -Wextra -Werror -fsyntax-only turn.cpp
  printf '%s\n' 'cmake_minimum_required(VERSION 4.4)' 'project(turn CXX)' \
    'find_package(driftlock 0.2 REQUIRED)' 'add_executable(cpp turn.cpp)' \
    'target_link_libraries(cpp driftlock::driftlock)' >CMakeLists.txt
  cmake -G Ninja -B bin
  ninja -C bin
  GO111MODULE=off GOPATH=/usr/share/gocode /usr/bin/go build -o bin/go turn.go
  build_rust 'path = "/usr/share/driftlock/rust"'
}

GO_MODULE=driftlock.example/driftlock.git/tools/go

# In module mode, with the Go that go.mod names. Debian's sources stand in for the module proxy.
build_go_module() {
  local module
  go mod init turn
  go mod edit -require driftlock@v0.0.0 -replace driftlock=./subprojects/driftlock/tools/go
  for module in golang.org/x/{crypto,sys} github.com/{BurntSushi/toml,minio/highwayhash}; do
    mkdir -p "modules/$module"
    cp -rL "/usr/share/gocode/src/$module/." "modules/$module"
    sed -i -n '/^module \|^go /p' "modules/$module/go.mod"
    go mod edit -replace "$module=./modules/$module"
  done
  GOPROXY=off go build -mod=mod -o bin/go turn.go
  # The same program by `go get`, under the module's own path.
  go mod edit -droprequire driftlock -dropreplace driftlock
  sed -i "s|^\t\"driftlock\"|\t\"$GO_MODULE\"|" turn.go
  export GOPRIVATE=driftlock.example GOPROXY=off GOFLAGS=-mod=mod GIT_CONFIG_COUNT=1 \
    GIT_CONFIG_KEY_0="url.file://$repository.insteadOf" GIT_CONFIG_VALUE_0=https://driftlock.example/driftlock
  go get "$GO_MODULE@HEAD"
  go build -o bin/go turn.go
  unset GIT_CONFIG_COUNT
}

from_git() {
  mkdir subprojects
  printf '%s\n' '[wrap-git]' "url = file://$repository" 'revision = HEAD' \
    '[provide]' 'dependency_names = driftlock' >subprojects/driftlock.wrap
  printf '%s\n' "project('turn', 'c', 'cpp')" \
    "executable('c', 'turn.c', dependencies: dependency('driftlock'))" \
    "executable('cpp', 'turn.cpp', dependencies: dependency('driftlock'), override_options: 'cpp_std=c++20')" >meson.build
  meson setup bin
  ninja -C bin
  python3 -m pip install --no-index --no-build-isolation --target bin "git+file://$repository#subdirectory=tools/python"
  build_go_module
  PKG_CONFIG_PATH=$PWD/bin/meson-uninstalled RUSTFLAGS="-C link-arg=-Wl,-rpath,$PWD/bin/subprojects/driftlock/hw" \
    build_rust "git = \"file://$repository\""
}

if [ "$1" = git ]; then from_git; else from_packages; fi
sed '1i #!/usr/bin/python3' turn.py >bin/python
chmod +x bin/python
