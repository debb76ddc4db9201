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
  - Concepts:
      - Leases, tokens and clocks: concepts.md
      - Prediction: prediction.md
  - Guides:
      - Clients: clients.md
      - Python client: tools/python/README.md
      - JVM client: java.md
      - Node.js client: node.md
      - Running a command under a lock: run.md
      - Kept locks and values: kept-locks.md
      - Deaths, step-downs and hangs: agent.md
      - Operations: operations.md
      - Running a cluster: cluster.md
      - Three nodes on Kubernetes: kubernetes.md
      - Networks and ports: network.md
      - Network cards: nics.md
      - Security in short: SECURITY.md
      - Teams and operators: operators.md
      - Backup and restore: backup.md
      - Security: security.md
  - Reference:
      - Glossary: glossary.md
      - Configuration: configuration.md
      - Metrics: metrics.md
      - Health: health.md
      - History of locks: history.md
      - Files of a new cluster: cluster-init.md
      - Admin socket: admin.md
      - Failures in a cluster: failures.md
      - Clock tools: clock-tools.md
      - Protocol: protocol.md
      - Compatibility: compatibility.md
      - Releases: releases.md
      - Performance: performance.md
      - Measurements of clusters: cluster-measurements.md
      - Measurements of clocks: clock-measurements.md
      - Measurements of prediction: prediction-measurements.md
      - Other measurements: other-measurements.md
  - Internals:
      - Architecture: architecture.md
      - Who owns a slot: ownership.md
      - Timekeeping: timekeeping.md
      - Security design: security-design.md
      - The simulator: simulator.md
      - Decisions: decisions.md
      - Contributing: CONTRIBUTING.md
