# Runs the README's two commands for every change, and each long suite at night, on the Debian releases that the README names.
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
    # A hosted job ends after six hours, so each long suite has a job of its own.
    timeout-minutes: ${{ github.event_name == 'schedule' && 360 || 90 }}
    strategy:
      fail-fast: false
      matrix:
        debian: ${{ fromJSON(github.event_name == 'schedule' && '["12"]' || '["12", "13"]') }}
        suite: >-
          ${{ fromJSON(github.event_name == 'schedule'
          && '["model", "tidy", "variants", "sweeps", "mutations", "package", "debian13", "upgrade", "scale", "chaos", "bench", "eval",
          "runtimes", "systems", "kubernetes", "sanitize", "threads"]' || '[""]') }}
    container:
      image: debian:${{ matrix.debian }}
      # The tests make namespaces and control groups, attach BPF programs, and keep etcd's data in memory.
      # With control groups of version 2, only the host's root group can give controllers to a new group.
      options: --privileged --init --shm-size=4g --cgroupns=host
    env:
      CCACHE_DIR: /var/cache/ccache
      CCACHE_MAXSIZE: 2G
      SUITE: ${{ matrix.suite }}
    steps:
      - name: Install git
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates git zstd
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # suite upgrade builds earlier commits
      - uses: mamba-org/setup-micromamba@v3 # tools/install gets GCC 16 and Node.js 26 with it
        with:
          init-shell: none
      - uses: actions/cache@v6
        with:
          path: /var/cache/ccache
          key: ccache-${{ matrix.debian }}-${{ matrix.suite }}-${{ github.sha }}
          restore-keys: ccache-${{ matrix.debian }}-
      - if: matrix.suite == ''
        run: ./tools/quickstart --once
      - run: ./tools/test ${SUITE:+--suite "$SUITE"}
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs-${{ matrix.debian }}-${{ matrix.suite }}
          path: build*/meson-logs
