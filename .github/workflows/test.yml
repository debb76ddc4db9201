# Runs tools/test for every change, and tools/test --all each night, in the Debian release that the tests are made for.
name: test

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ github.event_name == 'schedule' && 360 || 90 }}
    container:
      image: debian:12
      # The tests make namespaces and control groups, attach BPF programs, and keep etcd's data in memory.
      options: --privileged --init --shm-size=4g
    env:
      CCACHE_DIR: /var/cache/ccache
      CCACHE_MAXSIZE: 2G
    steps:
      - name: Install git
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates git zstd
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # suite upgrade builds earlier commits
      - uses: actions/cache@v4
        with:
          path: /var/cache/ccache
          key: ccache-${{ github.sha }}
          restore-keys: ccache-
      - run: ./tools/test ${{ github.event_name == 'schedule' && '--all' || '' }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs
          path: build*/meson-logs
