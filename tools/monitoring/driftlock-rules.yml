# Recording and alerting rules for Prometheus. `job="driftlock"` is the scrape job of the nodes. What to
# do about each alert: docs/runbook.md, under its name. Prometheus evaluates rules once a minute by default, which is
# longer than a lease, so the urgent groups state an interval.
groups:
  - name: driftlock-recording
    rules:
      - record: driftlock:grants:rate1m
        expr: >
          sum without (operation, result) (rate(driftlock_operations_total{operation=~"acquire|acquire_group",result="ok"}[1m]) or irate(driftlock_operations_total{operation=~"acquire|acquire_group",result="ok"}[5m]))
          + (rate(driftlock_grants_pushed_total[1m]) or irate(driftlock_grants_pushed_total[5m]))
      - record: driftlock:releases:rate1m
        expr: sum without (operation, result) (rate(driftlock_operations_total{operation="release",result="ok"}[1m]) or irate(driftlock_operations_total{operation="release",result="ok"}[5m]))
      - record: driftlock:refusals:rate1m
        expr: >
          sum without (operation, result) (rate(driftlock_operations_total{operation=~"acquire|acquire_group",result!~"ok|queued"}[1m]) or irate(driftlock_operations_total{operation=~"acquire|acquire_group",result!~"ok|queued"}[5m]))
      - record: driftlock:waited_grants:ratio5m
        expr: >
          rate(driftlock_grants_pushed_total[5m])
          / (sum without (operation, result) (rate(driftlock_operations_total{operation=~"acquire|acquire_group",result="ok"}[5m]))
          + rate(driftlock_grants_pushed_total[5m]) > 0)
      - record: driftlock:residence_seconds:p50_5m
        expr: histogram_quantile(0.5, sum by (le, instance, job) (rate(driftlock_residence_seconds_bucket[5m])))
      - record: driftlock:residence_seconds:p99_5m
        expr: histogram_quantile(0.99, sum by (le, instance, job) (rate(driftlock_residence_seconds_bucket[5m])))

  - name: driftlock-node
    interval: 5s
    rules:
      - alert: DriftlockDown
        expr: up{job="driftlock"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: Its metrics could not be scraped for a minute. Holders keep their locks to the ends of their leases.
      - alert: DriftlockNotReady
        expr: driftlock_ready == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} grants nothing new"
          description: DriftlockUnhealthy and `driftlock status` name the cause and the remedy.
      - alert: DriftlockUnhealthy
        expr: driftlock_problem{cause!="drained"} == 1
        for: 90s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.cause }}{{ with $labels.peer }} of node {{ . }}{{ end }}"
          description: "Remedy: {{ $labels.remedy }}."
      - alert: DriftlockRestarted
        expr: changes(driftlock_start_time_seconds[10m]) > 0
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.instance }} was started again"
          description: Within the last 10 minutes. Holders take their locks up again by themselves.
      - alert: DriftlockTableNearlyFull
        expr: driftlock_sessions / driftlock_sessions_limit > 0.9 or driftlock_locks / driftlock_locks_limit > 0.9 or (driftlock_pooled_claims or driftlock_waiters) / driftlock_pooled_claims_limit > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A table of {{ $labels.instance }} is {{ $value | humanizePercentage }} full"
          description: When it is full, requests are answered `full`. Raise the limit in `[limits]`, or find who holds so much.
      - alert: DriftlockDatagramsRejected
        expr: sum without (reason) (rate(driftlock_datagrams_rejected_total[5m])) > 100
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} rejects {{ $value | humanize }} datagrams a second"
          description: A client with a wrong key, an old version, or somebody who tries. The metric's label `reason` tells.
      - alert: DriftlockDrops
        expr: rate(driftlock_port_receive_drops_total[5m]) + rate(driftlock_port_send_drops_total[5m]) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} loses {{ $value | humanize }} datagrams a second"
          description: More comes than it serves, or its processor is shared.
      - alert: DriftlockOverloaded
        expr: sum without (work) (rate(driftlock_shed_total[1m]) or irate(driftlock_shed_total[5m])) > 10
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} sheds {{ $value | humanize }} requests a second"
          description: More comes than it serves. Renewals and releases go first; new locks wait for their clients' next try.

  - name: driftlock-cluster
    interval: 5s
    rules:
      - alert: DriftlockFailover
        expr: increase(driftlock_cluster_slots_taken_over_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} took over from a node whose lease had ended"
          description: A node died, hung or was cut off within the last 10 minutes. Its locks are reclaimed by their holders.
      - alert: DriftlockNotServing
        expr: driftlock_cluster_serving == 0 and driftlock_cluster_slots > 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} serves none of its slots"
          description: Its ownership lease has ended and is not renewed. Others take over, unless etcd is gone for all.
      - alert: DriftlockUnreachable
        expr: driftlock_cluster_unreachable == 1
        for: 10s
        labels: {severity: warning}
        annotations:
          summary: "Clients do not reach {{ $labels.instance }}"
          description: It has given its slots away. Each time that it takes some on trial, their locks stand still for a moment.
      - alert: DriftlockCoordinatorSilent
        expr: driftlock_cluster_coordinator_up == 0
        for: 5s
        labels: {severity: critical}
        annotations:
          summary: "etcd does not answer {{ $labels.instance }}"
          description: Nodes that reach each other go on serving. If one fails now, or stops and leaves no majority, all locks are lost.
      - alert: DriftlockEtcdNearlyFull
        expr: driftlock_cluster_etcd_size_bytes / driftlock_cluster_etcd_quota_bytes > 0.8
        labels: {severity: critical}
        annotations:
          summary: "The etcd of {{ $labels.instance }} is nearly full"
          description: At its quota etcd refuses all writes. The cluster then cannot fail over or store kept locks.
      - alert: DriftlockEtcdReset
        expr: increase(driftlock_cluster_etcd_resets_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The etcd of {{ $labels.instance }} was emptied or restored"
          description: The nodes write their keys again by themselves.
      - alert: DriftlockOwnershipLapsed
        expr: increase(driftlock_cluster_lapses_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The ownership lease of {{ $labels.instance }} ran out"
          description: It served nothing for a while, perhaps between two scrapes.
      - alert: DriftlockDeadlock
        expr: min_over_time(driftlock_cluster_deadlocks[3m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Clients in the cluster of {{ $labels.instance }} wait for each other"
          description: Any node shows the locks with `driftlock holders --waiting`.
      - alert: DriftlockClockAccused
        expr: driftlock_adjustment_stage{stage="normal"} == 0
        for: 10s
        labels: {severity: warning}
        annotations:
          summary: "The cluster doubts the clock of {{ $labels.instance }}"
          description: Its margins are wide, and it gives its slots away if that lasts. `driftlock cluster --clocks` shows why.
      - alert: DriftlockClocksDisagree
        expr: driftlock_fused_valid == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} finds no time that enough clocks agree on"
          description: Too many nodes are silent, or too many clocks are wrong to tell which.

  - name: driftlock-clock
    interval: 5s
    rules:
      - alert: DriftlockClockLost
        expr: driftlock_clock_state{state="LOST"} == 1
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not know what time it is"
          description: It grants nothing new until its clock is back.
      - alert: DriftlockClockDegraded
        expr: max without (state) (driftlock_clock_state{state=~"HOLDOVER|SUSPECT"}) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is on its own, or suspect"
          description: Its bound grows; locks are granted until it is LOST.
      - alert: DriftlockClockBoundWide
        expr: driftlock_clock_hard_half_width_seconds > 4 * avg_over_time(driftlock_clock_hard_half_width_seconds[1d])
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock bound of {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          description: Four times what it was on average in the last day. Leases end later for those who wait.
      - alert: DriftlockClocksOfMachineDisagree
        expr: driftlock_clock_contradicted == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Two clocks of {{ $labels.instance }} exclude each other"
          description: One of them is wrong by more than its keeper states. The bound holds both, and is as wide.
      - alert: DriftlockClockStepped
        expr: increase(driftlock_clock_steps_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Somebody stepped the clock of {{ $labels.instance }}"
          description: The node saw it and bridged it. A servo should slew, not step.
      - alert: DriftlockClockModelUnfit
        expr: driftlock_clock_normalized_innovation > 3 or driftlock_clock_normalized_innovation < 0.2
        for: 15m
        labels: {severity: info}
        annotations:
          summary: "The clock of {{ $labels.instance }} is not as its filter believes"
          description: Normalized innovation {{ $value | humanize }}; it should be near 1.

  - name: driftlock-clients
    interval: 5s
    rules:
      - alert: DriftlockClientsFailing
        expr: sum without (cause) (driftlock_suspects) > 0 and on (instance) driftlock_self_suspect == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} clients of {{ $labels.instance }} are suspect"
          description: "`driftlock clients` shows them, and why."
      - alert: DriftlockClientSuspect
        expr: driftlock_client_finding_waiters{suspect="true"} and on (instance) driftlock_self_suspect == 0
        for: 15s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.client }} ({{ $labels.program }}) is suspect: {{ $labels.cause }}"
          description: >-
            It holds {{ or $labels.lock "nothing" }}; waiters: {{ $value }}.
            `driftlock clients` at {{ $labels.instance }} says since when, and what the node has done.
      - alert: DriftlockNoHealthySuccessor
        expr: driftlock_holders_without_successor > 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "A failing holder at {{ $labels.instance }} stays, because no waiter is healthier"
          description: "`driftlock clients` names the holder, its lock and the resource that it lacks."
      - alert: DriftlockHoldersKeepFailing
        expr: increase(driftlock_step_downs_total[15m]) >= 5
        labels: {severity: warning}
        annotations:
          summary: "One holder after another steps down at {{ $labels.instance }}"
          description: "`driftlock history LOCK` names the cause of each step-down."
      - alert: DriftlockHolderHangs
        expr: max by (job, client, program, lock) (driftlock_client_finding_waiters{cause="long_wait"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.client }} ({{ $labels.program }}) does not release {{ $labels.lock }}"
          description: >-
            Waiters: {{ $value }}. If the program hangs, end it. A longest hold (`--hold-max`) does that by itself.
      - alert: DriftlockNobodyLeads
        expr: driftlock_elections_leaderless > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Candidates wait at {{ $labels.instance }}, and nobody leads"
          description: "`driftlock holders --waiting` names the lock, and shows what keeps it taken."
      - alert: DriftlockSessionsExpire
        expr: increase(driftlock_sessions_expired_total[5m]) > 5
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} sessions of {{ $labels.instance }} ran out in 5 minutes"
          description: Clients died or were cut off with their sessions open.
      - alert: DriftlockSelfSuspect
        expr: driftlock_self_suspect == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} suspects itself"
          description: So many of its clients are suspect at once that it, or its network, is the likelier cause.

  - name: driftlock-contention
    rules:
      - alert: DriftlockContentionRising
        expr: driftlock:waited_grants:ratio5m > 0.5 and deriv(driftlock_waiters[10m]) > 0 and driftlock_waiters > 10
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Queues grow at {{ $labels.instance }}"
          description: More than half of all grants had to wait, and the queues grow. `driftlock holders --waiting` shows whose.
