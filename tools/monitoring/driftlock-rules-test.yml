# promtool test rules driftlock-rules-test.yml: what happens to a node, and which alerts that gives.
rule_files: [driftlock-rules.yml]
evaluation_interval: 15s
tests:
  - name: the clock is in holdover for five minutes, then LOST, then back
    interval: 15s
    input_series:
      - series: 'driftlock_clock_state{job="driftlock",instance="a",state="SYNC"}'
        values: '1x20 0x40 1x20'
      - series: 'driftlock_clock_state{job="driftlock",instance="a",state="HOLDOVER"}'
        values: '0x20 1x19 0x40'
      - series: 'driftlock_clock_state{job="driftlock",instance="a",state="SUSPECT"}'
        values: '0x80'
      - series: 'driftlock_clock_state{job="driftlock",instance="a",state="LOST"}'
        values: '0x40 1x19 0x40'
    alert_rule_test:
      - {eval_time: 5m, alertname: DriftlockClockDegraded, exp_alerts: []}
      - eval_time: 8m
        alertname: DriftlockClockDegraded
        exp_alerts:
          - exp_labels: {severity: warning, job: driftlock, instance: a}
            exp_annotations:
              summary: The clock of a is on its own, or suspect
              description: Its bound grows; locks are granted until it is LOST.
      - eval_time: 12m
        alertname: DriftlockClockLost
        exp_alerts:
          - exp_labels: {severity: critical, job: driftlock, instance: a, state: LOST}
            exp_annotations:
              summary: a does not know what time it is
              description: It grants nothing new until its clock is back.
      - {eval_time: 18m, alertname: DriftlockClockLost, exp_alerts: []}
      - {eval_time: 18m, alertname: DriftlockClockDegraded, exp_alerts: []}

  - name: a client begins to fail, then half of them are suspect
    interval: 15s
    input_series:
      - series: 'driftlock_suspects{job="driftlock",instance="a",cause="gap"}'
        values: '0x20 1x20 60x40'
      - series: 'driftlock_suspects{job="driftlock",instance="a",cause="path"}'
        values: '0x20 1x20 40x40'
      - series: 'driftlock_self_suspect{job="driftlock",instance="a"}'
        values: '0x41 1x40'
    alert_rule_test:
      - {eval_time: 4m, alertname: DriftlockClientsFailing, exp_alerts: []}
      - eval_time: 8m
        alertname: DriftlockClientsFailing
        exp_alerts:
          - exp_labels: {severity: warning, job: driftlock, instance: a}
            exp_annotations:
              summary: 2 clients of a are suspect
              description: '`driftlock clients` shows them, and why.'
      # When the node suspects itself it does not blame its clients.
      - {eval_time: 15m, alertname: DriftlockClientsFailing, exp_alerts: []}
      - eval_time: 15m
        alertname: DriftlockSelfSuspect
        exp_alerts:
          - exp_labels: {severity: warning, job: driftlock, instance: a}
            exp_annotations:
              summary: a suspects itself
              description: So many of its clients are suspect at once that it, or its network, is the likelier cause.

  - name: a suspect client is named
    interval: 15s
    input_series:
      - series: >-
          driftlock_client_finding_waiters{instance="a",client="backup-3",program="backup.py",cause="hold",lock="w0",suspect="true"}
        values: '2x8'
      - series: 'driftlock_self_suspect{instance="a"}'
        values: '0x8'
    alert_rule_test:
      - eval_time: 2m
        alertname: DriftlockClientSuspect
        exp_alerts:
          - exp_labels:
              {severity: warning, instance: a, client: backup-3, program: backup.py, cause: hold, lock: w0, suspect: "true"}
            exp_annotations:
              summary: "backup-3 (backup.py) is suspect: hold"
              description: "It holds w0; waiters: 2. `driftlock clients` at a says since when, and what the node has done."

  - name: all candidates are failing
    interval: 15s
    input_series:
      - series: 'driftlock_holders_without_successor{instance="a"}'
        values: '0x4 1x8'
    alert_rule_test:
      - {eval_time: 1m, alertname: DriftlockNoHealthySuccessor, exp_alerts: []}
      - eval_time: 2m
        alertname: DriftlockNoHealthySuccessor
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: A failing holder at a stays, because no waiter is healthier
              description: "`driftlock clients` names the holder, its lock and the resource that it lacks."

  - name: each new leader fails after a while
    interval: 1m
    input_series:
      - series: 'driftlock_step_downs_total{instance="a"}'
        values: '0x20 1x20 2+1x10'
    alert_rule_test:
      - {eval_time: 30m, alertname: DriftlockHoldersKeepFailing, exp_alerts: []}
      - eval_time: 50m
        alertname: DriftlockHoldersKeepFailing
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: One holder after another steps down at a
              description: "`driftlock history LOCK` names the cause of each step-down."

  - name: queues grow
    interval: 15s
    input_series:
      - series: 'driftlock_operations_total{job="driftlock",instance="a",operation="acquire",result="ok"}'
        values: '0+90x120'
      - series: 'driftlock_operations_total{job="driftlock",instance="a",operation="acquire",result="queued"}'
        values: '0+800x120'
      - series: 'driftlock_grants_pushed_total{job="driftlock",instance="a"}'
        values: '0+270x120'
      - series: 'driftlock_waiters{job="driftlock",instance="a"}'
        values: '0+1x120'
    promql_expr_test:
      - expr: round(driftlock:grants:rate1m * 1e9) / 1e9  # releases of Prometheus differ in the last bit
        eval_time: 10m
        exp_samples:
          - {labels: '{job="driftlock",instance="a"}', value: 24}
      - expr: driftlock:waited_grants:ratio5m
        eval_time: 10m
        exp_samples:
          - {labels: 'driftlock:waited_grants:ratio5m{job="driftlock",instance="a"}', value: 0.75}
    alert_rule_test:
      - eval_time: 25m
        alertname: DriftlockContentionRising
        exp_alerts:
          - exp_labels: {severity: warning, job: driftlock, instance: a}
            exp_annotations:
              summary: Queues grow at a
              description: More than half of all grants had to wait, and the queues grow. `driftlock holders --waiting` shows whose.

  - name: more comes than the node serves, for three minutes
    interval: 15s
    input_series:
      - series: 'driftlock_shed_total{job="driftlock",instance="a",work="new"}'
        values: '0x20 0+1500x12 18000x40'
      - series: 'driftlock_shed_total{job="driftlock",instance="a",work="upkeep"}'
        values: '0x72'
    alert_rule_test:
      - {eval_time: 5m, alertname: DriftlockOverloaded, exp_alerts: []}
      - eval_time: 8m
        alertname: DriftlockOverloaded
        exp_alerts:
          - exp_labels: {severity: warning, job: driftlock, instance: a}
            exp_annotations:
              summary: a sheds 100 requests a second
              description: More comes than it serves. Renewals and releases go first; new locks wait for their clients' next try.
      - {eval_time: 12m, alertname: DriftlockOverloaded, exp_alerts: []}

  - name: a node dies, another takes over
    interval: 15s
    input_series:
      - series: 'up{job="driftlock",instance="a"}'
        values: '1x20 0x60'
      - series: 'driftlock_cluster_slots_taken_over_total{job="driftlock",instance="b"}'
        values: '0x21 171x100'
      - series: 'driftlock_ready{job="driftlock",instance="b"}'
        values: '1x120'
    alert_rule_test:
      - eval_time: 7m
        alertname: DriftlockDown
        exp_alerts:
          - exp_labels: {severity: critical, job: driftlock, instance: a}
            exp_annotations:
              summary: a does not answer
              description: Its metrics could not be scraped for a minute. Holders keep their locks to the ends of their leases.
      - eval_time: 7m
        alertname: DriftlockFailover
        exp_alerts:
          - exp_labels: {severity: warning, job: driftlock, instance: b}
            exp_annotations:
              summary: b took over from a node whose lease had ended
              description: A node died, hung or was cut off within the last 10 minutes. Its locks are reclaimed by their holders.
      - {eval_time: 7m, alertname: DriftlockNotReady, exp_alerts: []}
      - {eval_time: 20m, alertname: DriftlockFailover, exp_alerts: []}

  - name: a drained node sees that another one is silent
    interval: 15s
    input_series:
      - series: 'driftlock_problem{instance="a",cause="node_silent",peer="3",remedy="start it"}'
        values: '1x20'
      - series: 'driftlock_problem{instance="a",cause="drained"}'
        values: '1x20'
    alert_rule_test:
      - {eval_time: 1m, alertname: DriftlockUnhealthy, exp_alerts: []}
      - eval_time: 2m
        alertname: DriftlockUnhealthy
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, cause: node_silent, peer: "3", remedy: start it}
            exp_annotations:
              summary: a reports node_silent of node 3
              description: "Remedy: start it."

  - name: a holder hangs, and its lock moves to another node
    interval: 15s
    input_series:
      - series: 'driftlock_client_finding_waiters{instance="a",client="backup",program="dump",lock="db",cause="long_wait"}'
        values: '2x12 stale'
      - series: 'driftlock_client_finding_waiters{instance="b",client="backup",program="dump",lock="db",cause="long_wait"}'
        values: '_x13 2x20'
    alert_rule_test:
      - {eval_time: 4m, alertname: DriftlockHolderHangs, exp_alerts: []}
      - eval_time: 6m
        alertname: DriftlockHolderHangs
        exp_alerts:
          - exp_labels: {severity: warning, client: backup, program: dump, lock: db}
            exp_annotations:
              summary: backup (dump) does not release db
              description: "Waiters: 2. If the program hangs, end it. A longest hold (`--hold-max`) does that by itself."

  - name: candidates wait through a failover, and then behind a kept lock
    interval: 15s
    input_series:
      - series: 'driftlock_elections_leaderless{instance="a"}'
        values: '0 1 1 0x8 1x12'
    alert_rule_test:
      - {eval_time: 2m, alertname: DriftlockNobodyLeads, exp_alerts: []}
      - eval_time: 5m
        alertname: DriftlockNobodyLeads
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: Candidates wait at a, and nobody leads
              description: "`driftlock holders --waiting` names the lock, and shows what keeps it taken."

  - name: etcd is gone for good, and the nodes stop serving
    interval: 15s
    input_series:
      - series: 'driftlock_cluster_coordinator_up{job="driftlock",instance="a"}'
        values: '1x10 0x30'
      - series: 'driftlock_cluster_serving{job="driftlock",instance="a"}'
        values: '1x12 0x28'
      - series: 'driftlock_cluster_slots{job="driftlock",instance="a"}'
        values: '342x40'
    alert_rule_test:
      - {eval_time: 2m, alertname: DriftlockCoordinatorSilent, exp_alerts: []}
      - eval_time: 5m
        alertname: DriftlockCoordinatorSilent
        exp_alerts:
          - exp_labels: {severity: critical, job: driftlock, instance: a}
            exp_annotations:
              summary: etcd does not answer a
              description: Nodes that reach each other go on serving. If one fails now, or stops and leaves no majority, all locks are lost.
      - eval_time: 5m
        alertname: DriftlockNotServing
        exp_alerts:
          - exp_labels: {severity: critical, job: driftlock, instance: a}
            exp_annotations:
              summary: a serves none of its slots
              description: Its ownership lease has ended and is not renewed. Others take over, unless etcd is gone for all.

  - name: a node's clock is pushed, the others accuse it
    interval: 15s
    input_series:
      - series: 'driftlock_adjustment_stage{job="driftlock",instance="a",stage="normal"}'
        values: '1x10 0x10 1x20'
      - series: 'driftlock_fused_valid{job="driftlock",instance="a"}'
        values: '1x40'
    alert_rule_test:
      - eval_time: 4m
        alertname: DriftlockClockAccused
        exp_alerts:
          - exp_labels: {severity: warning, job: driftlock, instance: a, stage: normal}
            exp_annotations:
              summary: The cluster doubts the clock of a
              description: Its margins are wide, and it gives its slots away if that lasts. `driftlock cluster --clocks` shows why.
      - {eval_time: 8m, alertname: DriftlockClockAccused, exp_alerts: []}
      - {eval_time: 8m, alertname: DriftlockClocksDisagree, exp_alerts: []}

  - name: the clock is stepped, and its bound is wide
    interval: 1m
    input_series:
      - series: 'driftlock_clock_steps_total{job="driftlock",instance="a"}'
        values: '0x100 1x100'
      - series: 'driftlock_clock_hard_half_width_seconds{job="driftlock",instance="a"}'
        values: '0.000001x150 0.00005x60'
    alert_rule_test:
      - eval_time: 105m
        alertname: DriftlockClockStepped
        exp_alerts:
          - exp_labels: {severity: warning, job: driftlock, instance: a}
            exp_annotations:
              summary: Somebody stepped the clock of a
              description: The node saw it and bridged it. A servo should slew, not step.
      - {eval_time: 140m, alertname: DriftlockClockBoundWide, exp_alerts: []}
      - eval_time: 160m
        alertname: DriftlockClockBoundWide
        exp_alerts:
          - exp_labels: {severity: warning, job: driftlock, instance: a}
            exp_annotations:
              summary: The clock bound of a is 50us
              description: Four times what it was on average in the last day. Leases end later for those who wait.

  - name: etcd hurts, scraped once a minute
    interval: 1m
    input_series:
      - series: 'driftlock_cluster_etcd_size_bytes{job="driftlock",instance="a"}'
        values: '10x5 90x10'
      - series: 'driftlock_cluster_etcd_quota_bytes{job="driftlock",instance="a"}'
        values: '100x16'
      - series: 'driftlock_cluster_etcd_resets_total{job="driftlock",instance="a"}'
        values: '0x5 1x10'
      - series: 'driftlock_cluster_lapses_total{job="driftlock",instance="a"}'
        values: '0x5 1x10'
      - series: 'driftlock_cluster_deadlocks{job="driftlock",instance="a"}'
        values: '0x5 1x10'
      - series: 'driftlock_cluster_unreachable{job="driftlock",instance="a"}'
        values: '0x5 1x10'
    alert_rule_test:
      - {eval_time: 4m, alertname: DriftlockUnreachable, exp_alerts: []}
      - eval_time: 12m
        alertname: DriftlockUnreachable
        exp_alerts:
          - exp_labels: {severity: warning, job: driftlock, instance: a}
            exp_annotations:
              summary: Clients do not reach a
              description: It has given its slots away. Each time that it takes some on trial, their locks stand still for a moment.
      - {eval_time: 4m, alertname: DriftlockEtcdNearlyFull, exp_alerts: []}
      - eval_time: 12m
        alertname: DriftlockEtcdNearlyFull
        exp_alerts:
          - exp_labels: {severity: critical, job: driftlock, instance: a}
            exp_annotations:
              summary: The etcd of a is nearly full
              description: At its quota etcd refuses all writes. The cluster then cannot fail over or store kept locks.
      - {eval_time: 4m, alertname: DriftlockEtcdReset, exp_alerts: []}
      - eval_time: 12m
        alertname: DriftlockEtcdReset
        exp_alerts:
          - exp_labels: {severity: warning, job: driftlock, instance: a}
            exp_annotations:
              summary: The etcd of a was emptied or restored
              description: The nodes write their keys again by themselves.
      - {eval_time: 4m, alertname: DriftlockOwnershipLapsed, exp_alerts: []}
      - eval_time: 12m
        alertname: DriftlockOwnershipLapsed
        exp_alerts:
          - exp_labels: {severity: warning, job: driftlock, instance: a}
            exp_annotations:
              summary: The ownership lease of a ran out
              description: It served nothing for a while, perhaps between two scrapes.
      - {eval_time: 4m, alertname: DriftlockDeadlock, exp_alerts: []}
      - eval_time: 12m
        alertname: DriftlockDeadlock
        exp_alerts:
          - exp_labels: {severity: warning, job: driftlock, instance: a}
            exp_annotations:
              summary: Clients in the cluster of a wait for each other
              description: Any node shows the locks with `driftlock holders --waiting`.

  - name: shared holders fill the pool of claims, and waiters fill that of a node without the gauge
    interval: 1m
    input_series:
      - {series: 'driftlock_pooled_claims{instance="a"}', values: '10x4 95x10'}
      - {series: 'driftlock_waiters{instance="a"}', values: '1x15'}
      - {series: 'driftlock_pooled_claims_limit{instance="a"}', values: '100x15'}
      - {series: 'driftlock_waiters{instance="b"}', values: '10x4 92x10'}
      - {series: 'driftlock_pooled_claims_limit{instance="b"}', values: '100x15'}
    alert_rule_test:
      - {eval_time: 8m, alertname: DriftlockTableNearlyFull, exp_alerts: []}
      - eval_time: 12m
        alertname: DriftlockTableNearlyFull
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: A table of a is 95% full
              description: When it is full, requests are answered `full`. Raise the limit in `[limits]`, or find who holds so much.
          - exp_labels: {severity: warning, instance: b}
            exp_annotations:
              summary: A table of b is 92% full
              description: When it is full, requests are answered `full`. Raise the limit in `[limits]`, or find who holds so much.
