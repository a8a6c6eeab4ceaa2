# Each alert fires for its cause, and stays silent before it and for healthy neighbours.
rule_files:
  - alerts.yml

tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="metaq",instance="a"}', values: 1 0x5 1x5}
      - {series: 'up{job="metaq",instance="b"}', values: 1x12}
      - {series: 'up{job="other",instance="c"}', values: 0x12}
    alert_rule_test:
      - {alertname: MetaqDown, eval_time: 2m, exp_alerts: []}
      - {alertname: MetaqDown, eval_time: 8m, exp_alerts: []}
      - alertname: MetaqDown
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: critical, job: metaq, instance: a}
            exp_annotations:
              summary: a does not respond to scrapes
              description: Run `metaq cluster health`, and read the log of the server.

  - interval: 1m
    input_series:
      - {series: 'metaq_ready{cluster="c",node_id="broker-a",instance="a"}', values: 1 0x5 1x5}
      - {series: 'metaq_ready{cluster="c",node_id="broker-b",instance="b"}', values: 1x12}
    alert_rule_test:
      - {alertname: MetaqNotReady, eval_time: 2m, exp_alerts: []}
      - {alertname: MetaqNotReady, eval_time: 8m, exp_alerts: []}
      - alertname: MetaqNotReady
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: c, node_id: broker-a, instance: a}
            exp_annotations:
              summary: a fails its health check
              description: "`metaq cluster health` gives the reason."

  - interval: 1m
    input_series:
      - {series: 'process_start_time_seconds{job="metaq",instance="a"}', values: 0 60 120 180x40}
    alert_rule_test:
      - {alertname: MetaqRestarting, eval_time: 2m, exp_alerts: []}
      - {alertname: MetaqRestarting, eval_time: 40m, exp_alerts: []}
      - alertname: MetaqRestarting
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: warning, job: metaq, instance: a}
            exp_annotations:
              summary: a keeps restarting
              description: Read the log of the server, and look for out-of-memory kills.

  - interval: 1m
    input_series:
      - {series: 'rocketmq_broker_permission{cluster="c",node_id="broker-a",instance="a",job="metaq"}', values: 4x70}
      - {series: 'rocketmq_broker_permission{cluster="c",node_id="broker-b",instance="b",job="metaq"}', values: 6x70}
    alert_rule_test:
      - {alertname: MetaqLeftDrained, eval_time: 59m, exp_alerts: []}
      - alertname: MetaqLeftDrained
        eval_time: 61m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, node_id: broker-a, instance: a, job: metaq}
            exp_annotations:
              summary: broker-a has taken no sends for an hour
              description: If its maintenance is over, run `metaq broker undrain`.

  - interval: 1m
    input_series:
      - {series: 'metaq_slaves_in_sync{cluster="c",node_id="broker-a",instance="a"}', values: 2 1x10}
      - {series: 'metaq_slaves_known{cluster="c",node_id="broker-a",instance="a"}', values: 2x11}
      - {series: 'metaq_slaves_in_sync{cluster="c",node_id="broker-b",instance="b"}', values: 0x11}
      - {series: 'metaq_slaves_known{cluster="c",node_id="broker-b",instance="b"}', values: 0x11}
    alert_rule_test:
      - {alertname: MetaqSlaveOutOfSync, eval_time: 5m, exp_alerts: []}
      - alertname: MetaqSlaveOutOfSync
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, node_id: broker-a, instance: a}
            exp_annotations:
              summary: broker-a has a slave that is missing or behind
              description: "`metaq cluster list` shows which. Promoting that slave would lose messages."

  - interval: 1m
    input_series:
      - {series: 'metaq_failover_master{cluster="c",node_id="broker-a",instance="a"}', values: 1 0x10}
      - {series: 'metaq_failover_master{cluster="c",node_id="broker-a",instance="b"}', values: 0x4 1x6}
      - {series: 'metaq_controller_has_leader{instance="a"}', values: 1 0x3 1x6}
      - {series: 'metaq_controller_has_leader{instance="b"}', values: 1x11}
    alert_rule_test:
      - {alertname: MetaqNoMaster, eval_time: 1m, exp_alerts: []}
      - {alertname: MetaqNoMaster, eval_time: 6m, exp_alerts: []}
      - alertname: MetaqNoMaster
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: c, node_id: broker-a}
            exp_annotations:
              summary: broker-a has no master
              description: "`metaq cluster health` says which member is awaited."
      - {alertname: MetaqNoControllerLeader, eval_time: 1m, exp_alerts: []}
      - alertname: MetaqNoControllerLeader
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: The controller at a knows no leader
              description: Without a majority of controllers, no master can be elected. Run `metaq cluster controllers`.

  - interval: 1m
    input_series:
      - {series: 'metaq_failover_epoch{cluster="c",node_id="broker-a",instance="a"}', values: 1001 2002 3003 4001 5002 6003 7001x40}
      - {series: 'metaq_failover_epoch{cluster="c",node_id="broker-b",instance="b"}', values: 0 1001 2002 3003 4001 5002 6003x40}
      - {series: 'metaq_failover_missed_changes{cluster="c",node_id="broker-a",instance="a"}', values: 2 0x40}
      - {series: 'metaq_failover_missed_changes{cluster="c",node_id="broker-b",instance="b"}', values: 2x40}
    alert_rule_test:
      - {alertname: MetaqFrequentElections, eval_time: 3m, exp_alerts: []}
      - {alertname: MetaqFrequentElections, eval_time: 40m, exp_alerts: []}
      - alertname: MetaqMissedChanges
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, node_id: broker-b}
            exp_annotations:
              summary: broker-b cannot catch up on changes that it has missed
              description: "`metaq cluster health` says which replica group it needs."
      - alertname: MetaqFrequentElections
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, node_id: broker-a}
            exp_annotations:
              summary: broker-a keeps changing its master
              description: Look for pauses of the network, the disks or the processes, or raise controllerHeartBeatTimeoutMills.

  - interval: 1m
    input_series:
      - {series: 'metaq_disk_used_ratio{cluster="c",node_id="broker-a",instance="a"}', values: 0.8x20}
      - {series: 'metaq_disk_used_ratio{cluster="c",node_id="broker-b",instance="b"}', values: 0.75x20}
    alert_rule_test:
      - {alertname: MetaqDiskFilling, eval_time: 14m, exp_alerts: []}
      - alertname: MetaqDiskFilling
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, node_id: broker-a, instance: a}
            exp_annotations:
              summary: The disk of a is 80% full
              description: Add space, or lower fileReservedTime.

  - interval: 1m
    input_series:
      - {series: 'metaq_disk_used_ratio{cluster="c",node_id="broker-a",instance="a"}', values: 0.84x5}
      - {series: 'metaq_disk_used_ratio{cluster="c",node_id="broker-b",instance="b"}', values: 0.8x5}
      - {series: 'metaq_disk_free_bytes{cluster="c",node_id="broker-a",instance="a"}', values: 50x5}
      - {series: 'metaq_disk_enough_bytes{cluster="c",node_id="broker-a",instance="a"}', values: 0x5}
      - {series: 'metaq_disk_used_ratio{cluster="c",node_id="broker-c",instance="c"}', values: 0.95x5}
      - {series: 'metaq_disk_free_bytes{cluster="c",node_id="broker-c",instance="c"}', values: 50x5}
      - {series: 'metaq_disk_enough_bytes{cluster="c",node_id="broker-c",instance="c"}', values: 16x5}
    alert_rule_test:
      - {alertname: MetaqDiskAlmostFull, eval_time: 1m, exp_alerts: []}
      - alertname: MetaqDiskAlmostFull
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: c, node_id: broker-a, instance: a}
            exp_annotations:
              summary: The disk of a is 84% full
              description: By default, the broker deletes unexpired messages above 85% and refuses sends above 90%.

  - interval: 1m
    input_series:
      - {series: 'metaq_fsync_seconds_bucket{cluster="c",node_id="broker-a",instance="a",le="0.1"}', values: 0+90x20}
      - {series: 'metaq_fsync_seconds_bucket{cluster="c",node_id="broker-a",instance="a",le="1"}', values: 0+100x20}
      - {series: 'metaq_fsync_seconds_bucket{cluster="c",node_id="broker-a",instance="a",le="+Inf"}', values: 0+100x20}
      - {series: 'metaq_fsync_seconds_bucket{cluster="c",node_id="broker-b",instance="b",le="0.1"}', values: 0+100x20}
      - {series: 'metaq_fsync_seconds_bucket{cluster="c",node_id="broker-b",instance="b",le="1"}', values: 0+100x20}
      - {series: 'metaq_fsync_seconds_bucket{cluster="c",node_id="broker-b",instance="b",le="+Inf"}', values: 0+100x20}
    alert_rule_test:
      - {alertname: MetaqSlowFsync, eval_time: 9m, exp_alerts: []}
      - alertname: MetaqSlowFsync
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, node_id: broker-a, instance: a}
            exp_annotations:
              summary: fsync is slow at a
              description: Check the device, and what else writes to it.

  - interval: 1m
    input_series:
      - {series: 'metaq_budget_used{cluster="c",node_id="broker-a",instance="a",budget="topics"}', values: 95x10}
      - {series: 'metaq_budget_limit{cluster="c",node_id="broker-a",instance="a",budget="topics"}', values: 100x10}
      - {series: 'metaq_budget_used{cluster="c",node_id="broker-a",instance="a",budget="groups"}', values: 90x10}
      - {series: 'metaq_budget_limit{cluster="c",node_id="broker-a",instance="a",budget="groups"}', values: 100x10}
    alert_rule_test:
      - {alertname: MetaqBudgetAlmostUsed, eval_time: 4m, exp_alerts: []}
      - alertname: MetaqBudgetAlmostUsed
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, node_id: broker-a, instance: a, budget: topics}
            exp_annotations:
              summary: a uses 95% of its budget topics
              description: Find the client that uses it, or raise its setting (docs/bounds.md).

  - interval: 1m
    input_series:
      - {series: 'metaq_budget_refusals_total{cluster="c",node_id="broker-a",instance="a",budget="topics"}', values: 0 0 0 7x15}
    alert_rule_test:
      - {alertname: MetaqBudgetRefusals, eval_time: 2m, exp_alerts: []}
      - {alertname: MetaqBudgetRefusals, eval_time: 12m, exp_alerts: []}
      - alertname: MetaqBudgetRefusals
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, node_id: broker-a, instance: a, budget: topics}
            exp_annotations:
              summary: "a refuses work: its budget topics is used up"
              description: Find the client that uses it, or raise its setting (docs/bounds.md).

  - interval: 1m
    input_series:
      - {series: 'rocketmq_consumer_lag_latency{cluster="c",node_id="broker-a",instance="a",consumer_group="billing",topic="Orders",is_retry="false",is_system="false"}', values: 400000x10}
      - {series: 'rocketmq_consumer_lag_latency{cluster="c",node_id="broker-b",instance="b",consumer_group="billing",topic="Orders",is_retry="false",is_system="false"}', values: 500000x10}
      - {series: 'rocketmq_consumer_lag_latency{cluster="c",node_id="broker-a",instance="a",consumer_group="mail",topic="Orders",is_retry="false",is_system="false"}', values: 299000x10}
      - {series: 'rocketmq_consumer_lag_latency{cluster="c",node_id="broker-a",instance="a",consumer_group="mail",topic="Orders",is_retry="true",is_system="false"}', values: 900000x10}
      - {series: 'rocketmq_consumer_lag_latency{cluster="c",node_id="broker-a",instance="a",consumer_group="CID_RMQ_SYS_TRANS",topic="RMQ_SYS_TRANS_HALF_TOPIC",is_retry="false",is_system="true"}', values: 900000x10}
      - {series: 'rocketmq_consumer_lag_latency{cluster="c",node_id="broker-a",instance="a",consumer_group="paused",topic="Orders",is_retry="false",is_system="false"}', values: 900000x10}
      - {series: 'metaq_consumer_paused{cluster="c",node_id="broker-a",instance="a",consumer_group="paused"}', values: 1x10}
    alert_rule_test:
      - {alertname: MetaqConsumerBehind, eval_time: 4m, exp_alerts: []}
      - alertname: MetaqConsumerBehind
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, consumer_group: billing, topic: Orders}
            exp_annotations:
              summary: Group billing is over 5 minutes behind in Orders
              description: "`metaq group explain billing` gives the cause and the next step."

  - interval: 1m
    input_series:
      - {series: 'up{instance="a"}', values: 1x60}
      - {series: 'rocketmq_send_to_dlq_messages_total{cluster="c",node_id="broker-a",instance="a",consumer_group="billing",topic="Orders"}', values: _x15 1x19 2x20}
      - {series: 'rocketmq_send_to_dlq_messages_total{cluster="c",node_id="broker-a",instance="a",consumer_group="mail",topic="Orders"}', values: 5x60}
    alert_rule_test:
      - {alertname: MetaqDeadLetters, eval_time: 5m, exp_alerts: []}
      - {alertname: MetaqDeadLetters, eval_time: 30m, exp_alerts: []}
      - {alertname: MetaqDeadLetters, eval_time: 50m, exp_alerts: []}
      - alertname: MetaqDeadLetters
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, consumer_group: billing}
            exp_annotations:
              summary: Group billing has new dead letters
              description: Read them with `metaq dlq show`, and redeliver them with `metaq dlq redrive`.
      - alertname: MetaqDeadLetters
        eval_time: 36m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, consumer_group: billing}
            exp_annotations:
              summary: Group billing has new dead letters
              description: Read them with `metaq dlq show`, and redeliver them with `metaq dlq redrive`.

  # The misses at two masters add up, and end with their redelivery. A seek raises no alert.
  - interval: 1m
    input_series:
      - {series: 'metaq_consumer_missed_messages{cluster="c",node_id="broker-a",instance="a",consumer_group="billing",topic="Orders",cause="removedQueue"}', values: _x4 12x5 stale}
      - {series: 'metaq_consumer_missed_messages{cluster="c",node_id="broker-b",instance="b",consumer_group="billing",topic="Orders",cause="removedQueue"}', values: _x4 7x5 stale}
      - {series: 'metaq_consumer_missed_messages{cluster="c",node_id="broker-a",instance="a",consumer_group="mail",topic="Orders",cause="seek"}', values: 5x20}
    alert_rule_test:
      - {alertname: MetaqMissedMessages, eval_time: 2m, exp_alerts: []}
      - {alertname: MetaqMissedMessages, eval_time: 12m, exp_alerts: []}
      - alertname: MetaqMissedMessages
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, consumer_group: billing, topic: Orders, cause: removedQueue}
            exp_annotations:
              summary: Group billing has missed 19 of the messages in Orders (removedQueue)
              description: List them with `metaq group missed`, and add `--redeliver` or `--dismiss`.

  # Both last from minute 4 to 9.
  - interval: 1m
    input_series:
      - {series: 'metaq_retention_held{cluster="c",node_id="broker-a",consumer_group="g",topic="T"}', values: _x4 1x5 stale}
      - {series: 'metaq_overdue_transactions{cluster="c",node_id="broker-a"}', values: 0x3 2x5 0x5}
    alert_rule_test:
      - {alertname: MetaqRetentionHeld, eval_time: 12m, exp_alerts: []}
      - {alertname: MetaqTransactionsOverdue, eval_time: 12m, exp_alerts: []}
      - alertname: MetaqRetentionHeld
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, node_id: broker-a, consumer_group: g, topic: T}
            exp_annotations:
              summary: The disk of broker-a is filling, and retention keeps messages of T for group g
              description: Sends stop when it is full. `metaq cluster health` names the command that frees it.
      - alertname: MetaqTransactionsOverdue
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, node_id: broker-a}
            exp_annotations:
              summary: "broker-a has transactions that are undecided after 15 back-checks: 2"
              description: Check their producers, or decide each with `metaq txn commit` or `metaq txn rollback`.

  # Each cause lasts from minute 4 to 9. The transactions outlive an election, and the losses of two members add up.
  - interval: 1m
    input_series:
      - {series: 'metaq_given_up_transactions{cluster="c",node_id="broker-a",instance="a"}', values: 0x3 2 2 stale}
      - {series: 'metaq_given_up_transactions{cluster="c",node_id="broker-a",instance="b"}', values: _x6 2x3 0x5}
      - {series: 'metaq_recently_lost_messages{cluster="c",node_id="broker-a",instance="a",cause="oneWaySend"}', values: 0x3 3x5 0x5}
      - {series: 'metaq_recently_lost_messages{cluster="c",node_id="broker-a",instance="b",cause="oneWaySend"}', values: _x4 4x5 0x5}
      - {series: 'metaq_recently_lost_messages{cluster="c",node_id="broker-a",instance="a",cause="delayed"}', values: 0x15}
      - {series: 'metaq_corrupt_records{instance="a"}', values: 0x3 1x5 0x5}
      - {series: 'metaq_quarantined_files{instance="a"}', values: 0x3 1x5 0x5}
    alert_rule_test:
      - {alertname: MetaqTransactionsGivenUp, eval_time: 2m, exp_alerts: []}
      - {alertname: MetaqTransactionsGivenUp, eval_time: 12m, exp_alerts: []}
      - {alertname: MetaqLostMessages, eval_time: 2m, exp_alerts: []}
      - {alertname: MetaqLostMessages, eval_time: 12m, exp_alerts: []}
      - {alertname: MetaqCorruptRecords, eval_time: 2m, exp_alerts: []}
      - {alertname: MetaqCorruptRecords, eval_time: 12m, exp_alerts: []}
      - {alertname: MetaqQuarantinedMessages, eval_time: 2m, exp_alerts: []}
      - {alertname: MetaqQuarantinedMessages, eval_time: 12m, exp_alerts: []}
      - alertname: MetaqTransactionsGivenUp
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, node_id: broker-a}
            exp_annotations:
              summary: broker-a has given up transactions, 2 of which are undecided
              description: List them with `metaq txn list`, and decide each with `metaq txn commit` or `metaq txn rollback`.
      - alertname: MetaqLostMessages
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, node_id: broker-a, cause: oneWaySend}
            exp_annotations:
              summary: broker-a has lost 7 of its messages (oneWaySend)
              description: "`metaq cluster health` names the broker, and that broker's log has a reason."
      - alertname: MetaqCorruptRecords
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: a has corrupt records that no other broker has
              description: Consumers skip them. Its log has their positions. Check its disk.
      - alertname: MetaqQuarantinedMessages
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: a has truncated messages that its master lacks
              description: Read them with `metaq store parked`, send again what is needed, and remove the files.

  # The certificate has three weeks and ten minutes left.
  - interval: 1m
    input_series:
      - {series: 'metaq_certificate_expiry_timestamp_seconds{instance="a",certificate="server"}', values: 1815000x30}
      - {series: 'metaq_refused_requests_total{instance="a",reason="credentials"}', values: 0+1x10 2000x20}
      - {series: 'metaq_refused_requests_total{instance="a",reason="rights"}', values: 0+500x30}
    alert_rule_test:
      - {alertname: MetaqCertificateExpires, eval_time: 9m, exp_alerts: []}
      - {alertname: MetaqFailedLogins, eval_time: 9m, exp_alerts: []}
      - alertname: MetaqCertificateExpires
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, certificate: server}
            exp_annotations:
              summary: The server certificate of a expires within three weeks, or has expired
              description: Replace its files; no restart is needed. `metaq cluster health` has the date.
      - alertname: MetaqFailedLogins
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: a refuses many requests for wrong credentials
              description: The log names users and addresses under `refused a request`.

  # The first broker's bucket fails from the start.
  - interval: 1m
    input_series:
      - {series: 'metaq_tier_backup_age_seconds{instance="a"}', values: 0+60x30}
      - {series: 'metaq_tier_backup_age_seconds{instance="b"}', values: 60x30}
    alert_rule_test:
      - {alertname: MetaqBackupOld, eval_time: 9m, exp_alerts: []}
      - alertname: MetaqBackupOld
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: The backup of a is over 10 minutes behind
              description: "`metaq tier status` names the cause. The disk fills until the bucket works again."

  - interval: 1m
    input_series:
      - {series: 'up{job="metaq-balancer",instance="mq"}', values: 1 0x5 1x5}
      - {series: 'haproxy_backend_active_servers{job="metaq-balancer",instance="mq",proxy="master"}', values: 1 0x5 1x5}
      - {series: 'haproxy_backend_backup_servers{job="metaq-balancer",instance="mq",proxy="master"}', values: 0x12}
      - {series: 'haproxy_backend_active_servers{job="metaq-balancer",instance="mq",proxy="any-master"}', values: 0x12}
      - {series: 'haproxy_backend_backup_servers{job="metaq-balancer",instance="mq",proxy="any-master"}', values: 1x12}
    alert_rule_test:
      - {alertname: MetaqBalancerDown, eval_time: 8m, exp_alerts: []}
      - {alertname: MetaqBalancerHasNoServer, eval_time: 8m, exp_alerts: []}
      - alertname: MetaqBalancerDown
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: critical, job: metaq-balancer, instance: mq}
            exp_annotations:
              summary: The balancer mq does not respond to scrapes
              description: Clients cannot reach the cluster through it. Check HAProxy on that host.
      - alertname: MetaqBalancerHasNoServer
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: critical, job: metaq-balancer, instance: mq, proxy: master}
            exp_annotations:
              summary: The balancer mq has no server for master
              description: Run `metaq cluster health`. If that replica group is retired, remove its sections from haproxy.cfg.

  # The standby d has stopped, and is forgotten after ten minutes. The standby e has never caught up.
  - interval: 1m
    input_series:
      - {series: 'metaq_standby_silent_seconds{standby="d",node_id="broker-a"}', values: 0+60x10 stale}
      - {series: 'metaq_standby_lag_seconds{standby="d",node_id="broker-a"}', values: 0+60x10 stale}
      - {series: 'metaq_standby_silent_seconds{standby="e",node_id="broker-a"}', values: 0x6}
      - {series: 'metaq_standby_lag_seconds{standby="e",node_id="broker-a"}', values: Inf Inf Inf Inf Inf Inf Inf}
    alert_rule_test:
      - {alertname: MetaqStandbySilent, eval_time: 12m, exp_alerts: []}
      - alertname: MetaqStandbySilent
        eval_time: 9m
        exp_alerts:
          - exp_labels: {severity: warning, standby: d}
            exp_annotations:
              summary: The standby d and its cluster do not hear each other
              description: Start it, or check its network. `metaq standby forget` removes one that is gone for good.
      - alertname: MetaqStandbyBehind
        eval_time: 9m
        exp_alerts:
          - exp_labels: {severity: warning, standby: e, node_id: broker-a}
            exp_annotations:
              summary: The standby e is over a minute behind broker-a
              description: A take-over would lose what it lacks. `metaq standby list` shows the reason.

  # Prometheus gets its login after 20 minutes.
  - interval: 1m
    input_series:
      - {series: 'metaq_names_hidden{cluster="c",node_id="broker-a"}', values: 1x20 0x5}
    alert_rule_test:
      - {alertname: MetaqNamesHidden, eval_time: 10m, exp_alerts: []}
      - {alertname: MetaqNamesHidden, eval_time: 22m, exp_alerts: []}
      - alertname: MetaqNamesHidden
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c}
            exp_annotations:
              summary: The metrics of c have pseudonyms for topics, groups and users
              description: Alerts that select a name cannot fire. Give the job's basic_auth a user with Get on the cluster.
