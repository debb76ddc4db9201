# The documentation as a site: mkdocs build makes it in build/site, mkdocs serve shows it while you write.
site_name: driftlock
site_dir: build/site
docs_dir: docs
theme:
  name: mkdocs          # `readthedocs` lacks scripts in Debian 12's package
  highlightjs: false    # would be fetched from elsewhere
  nav_style: dark
use_directory_urls: false   # so that it can be read from a folder, without a server
hooks:
  - docs/site.py
markdown_extensions:
  - sane_lists
  - toc:
      permalink: "#"
nav:
  - Start:
      - Overview: README.md
      - Tutorial: tutorial.md
      - Installing: install.md
      - Leases, tokens and clocks: concepts.md
      - Guarantees: guarantees.md
  - Use locks:
      - In a program: clients.md
      - Run a command under a lock: run.md
      - Run a job once: kept-locks.md
      - Elect a leader, guard a resource: leader.md
      - Pools, priorities, switch-overs: priorities.md
      - Survive deaths and hangs: agent.md
      - Move from Redis, etcd, PostgreSQL or flock: moving.md
  - Languages:
      - C and C++: cpp.md
      - Python: tools/python/README.md
      - Go: go.md
      - Rust: rust.md
      - JVM: java.md
      - Node.js: node.md
  - Run the service:
      - Run a node: operations.md
      - Run a cluster: cluster.md
      - Run it on Kubernetes: kubernetes.md
      - Add teams and operators: operators.md
      - Monitor: monitoring.md
      - Answer a problem or an alert: runbook.md
      - Back up and recover: recover.md
      - Find who held a lock: history.md
      - Security in short: SECURITY.md
      - Security: security.md
  - Build the appliance:
      - Networks and ports: network.md
      - Network cards: nics.md
      - Timekeeping: timekeeping.md
      - Clock tools: clock-tools.md
      - Prediction: prediction.md
  - Reference:
      - Glossary: glossary.md
      - Clients: client-reference.md
      - Operators' commands: admin.md
      - Configuration: configuration.md
      - Metrics: metrics.md
      - Restarts and disks: restarts.md
      - Failures in a cluster: failures.md
      - Building and packaging: building.md
      - Protocol: protocol.md
      - Compatibility: compatibility.md
      - Changelog: CHANGELOG.md
      - Performance: performance.md
      - Measurements: measurements.md
      - Measurements of prediction: prediction-measurements.md
  - Internals:
      - Architecture: architecture.md
      - Who owns a slot: ownership.md
      - The simulator: simulator.md
      - Decisions: decisions.md
      - Contributing: CONTRIBUTING.md
