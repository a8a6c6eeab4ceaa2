# Alerts for metaq. After a change, run `promtool test rules alerts.test.yml`.
groups:
  - name: metaq-servers
    rules:
      - alert: MetaqDown
        expr: up{job="metaq"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not respond to scrapes"
          description: Run `metaq cluster health`, and read the log of the server.

      - alert: MetaqNotReady
        expr: metaq_ready == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} fails its health check"
          description: "`metaq cluster health` gives the reason."

      - alert: MetaqRestarting
        expr: changes(process_start_time_seconds{job="metaq"}[30m]) > 2
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps restarting"
          description: Read the log of the server, and look for out-of-memory kills.

      # 2 is the bit for writing.
      - alert: MetaqLeftDrained
        expr: rocketmq_broker_permission{job="metaq"} % 4 < 2
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node_id }} has taken no sends for an hour"
          description: If its maintenance is over, run `metaq broker undrain`.

      - alert: MetaqSlaveOutOfSync
        expr: metaq_slaves_in_sync < metaq_slaves_known
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node_id }} has a slave that is missing or behind"
          description: "`metaq cluster list` shows which. Promoting that slave would lose messages."

  # These need the job `metaq-balancer`, which scrapes port 8405 of deploy/haproxy.cfg.
  - name: metaq-balancer
    rules:
      - alert: MetaqBalancerDown
        expr: up{job="metaq-balancer"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The balancer {{ $labels.instance }} does not respond to scrapes"
          description: Clients cannot reach the cluster through it. Check HAProxy on that host.

      - alert: MetaqBalancerHasNoServer
        expr: haproxy_backend_active_servers{job="metaq-balancer"} + haproxy_backend_backup_servers{job="metaq-balancer"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The balancer {{ $labels.instance }} has no server for {{ $labels.proxy }}"
          description: Run `metaq cluster health`. If that replica group is retired, remove its sections from haproxy.cfg.

  # Only servers with automatic failover have these metrics.
  - name: metaq-failover
    rules:
      - alert: MetaqNoMaster
        expr: max by (cluster, node_id) (metaq_failover_master) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.node_id }} has no master"
          description: "`metaq cluster health` says which member is awaited."

      - alert: MetaqNoControllerLeader
        expr: metaq_controller_has_leader == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The controller at {{ $labels.instance }} knows no leader
          description: Without a majority of controllers, no master can be elected. Run `metaq cluster controllers`.

      - alert: MetaqMissedChanges
        expr: max by (cluster, node_id) (metaq_failover_missed_changes) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node_id }} cannot catch up on changes that it has missed"
          description: "`metaq cluster health` says which replica group it needs."

      # A rolling restart of three nodes causes up to three elections. With several groups, masters move in between.
      - alert: MetaqFrequentElections
        expr: changes(max by (cluster, node_id) (metaq_failover_epoch > 0)[30m:1m]) > 5
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node_id }} keeps changing its master"
          description: Look for pauses of the network, the disks or the processes, or raise controllerHeartBeatTimeoutMills.

  # The leading controller has these series for each standby, and a standby has its own.
  - name: metaq-standbys
    rules:
      - alert: MetaqStandbySilent
        expr: max by (standby) (metaq_standby_silent_seconds) > 30
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The standby {{ $labels.standby }} and its cluster do not hear each other
          description: Start it, or check its network. `metaq standby forget` removes one that is gone for good.

      - alert: MetaqStandbyBehind
        expr: |
          max by (standby, node_id) (metaq_standby_lag_seconds) > 60
          unless on (standby) metaq_standby_silent_seconds > 30
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The standby {{ $labels.standby }} is over a minute behind {{ $labels.node_id }}
          description: A take-over would lose what it lacks. `metaq standby list` shows the reason.

  - name: metaq-resources
    rules:
      - alert: MetaqDiskFilling
        expr: metaq_disk_used_ratio > 0.75 unless metaq_disk_free_bytes >= 2 * (metaq_disk_enough_bytes > 0)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The disk of {{ $labels.instance }} is {{ $value | humanizePercentage }} full
          description: Add space, or lower fileReservedTime.

      # Forced cleaning holds a disk just below 85%, so a threshold of 0.85 would stay silent while messages are deleted.
      # The same holds for diskSpaceEnoughBytes.
      - alert: MetaqDiskAlmostFull
        expr: metaq_disk_used_ratio > 0.83 unless metaq_disk_free_bytes >= 1.25 * (metaq_disk_enough_bytes > 0)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The disk of {{ $labels.instance }} is {{ $value | humanizePercentage }} full
          description: By default, the broker deletes unexpired messages above 85% and refuses sends above 90%.

      - alert: MetaqSlowFsync
        expr: histogram_quantile(0.99, rate(metaq_fsync_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: fsync is slow at {{ $labels.instance }}
          description: Check the device, and what else writes to it.

      - alert: MetaqBudgetAlmostUsed
        expr: metaq_budget_used / (metaq_budget_limit > 0) > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its budget {{ $labels.budget }}"
          description: Find the client that uses it, or raise its setting (docs/bounds.md).

      - alert: MetaqBudgetRefusals
        expr: increase(metaq_budget_refusals_total[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses work: its budget {{ $labels.budget }} is used up"
          description: Find the client that uses it, or raise its setting (docs/bounds.md).

      - alert: MetaqRetentionHeld
        expr: max by (cluster, node_id, consumer_group, topic) (metaq_retention_held) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The disk of {{ $labels.node_id }} is filling, and retention keeps messages of {{ $labels.topic }}{{ with $labels.consumer_group }} for group {{ . }}{{ end }}
          description: Sends stop when it is full. `metaq cluster health` names the command that frees it.

  - name: metaq-backups
    rules:
      # Only a master with a bucket has this series. It is 0 while nothing changes.
      - alert: MetaqBackupOld
        expr: max by (instance) (metaq_tier_backup_age_seconds) > 600
        labels: {severity: warning}
        annotations:
          summary: The backup of {{ $labels.instance }} is over 10 minutes behind
          description: "`metaq tier status` names the cause. The disk fills until the bucket works again."

  - name: metaq-consumers
    rules:
      # The metric is in milliseconds. Retry topics, paused groups and the broker's own groups are left out.
      - alert: MetaqConsumerBehind
        expr: >-
          max by (cluster, consumer_group, topic) (rocketmq_consumer_lag_latency{is_retry="false",is_system="false"}) > 300000
          unless on (cluster, consumer_group) metaq_consumer_paused
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Group {{ $labels.consumer_group }} is over 5 minutes behind in {{ $labels.topic }}
          description: "`metaq group explain {{ $labels.consumer_group }}` gives the cause and the next step."

      - alert: MetaqCertificateExpires
        expr: min by (instance, certificate) (metaq_certificate_expiry_timestamp_seconds) - time() < 21 * 86400
        labels: {severity: warning}
        annotations:
          summary: The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires within three weeks, or has expired
          description: Replace its files; no restart is needed. `metaq cluster health` has the date.

      - alert: MetaqNamesHidden
        expr: max by (cluster) (metaq_names_hidden) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The metrics of {{ $labels.cluster }} have pseudonyms for topics, groups and users
          description: Alerts that select a name cannot fire. Give the job's basic_auth a user with Get on the cluster.

      - alert: MetaqFailedLogins
        expr: sum by (instance) (increase(metaq_refused_requests_total{reason="credentials"}[10m])) > 100
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses many requests for wrong credentials"
          description: The log names users and addresses under `refused a request`.

  # docs/monitoring.md lists the ways in which a message can end without delivery. A test compares that list with this group.
  - name: metaq-undelivered
    rules:
      # A group's series can begin with its first dead letter, which increase() does not see. The second term does.
      - alert: MetaqDeadLetters
        expr: |
          sum by (cluster, consumer_group) (
            increase(rocketmq_send_to_dlq_messages_total[10m]) > 0
            or (
              (rocketmq_send_to_dlq_messages_total > 0 unless rocketmq_send_to_dlq_messages_total offset 10m)
              and on (instance) up offset 10m == 1
            )
          )
        labels: {severity: warning}
        annotations:
          summary: Group {{ $labels.consumer_group }} has new dead letters
          description: Read them with `metaq dlq show`, and redeliver them with `metaq dlq redrive`.

      # An application that seeks may mean to skip. Drop the matcher if yours never do.
      - alert: MetaqMissedMessages
        expr: sum by (cluster, consumer_group, topic, cause) (metaq_consumer_missed_messages{cause!="seek"}) > 0
        labels: {severity: warning}
        annotations:
          summary: Group {{ $labels.consumer_group }} has missed {{ $value | humanize }} of the messages in {{ $labels.topic }} ({{ $labels.cause }})
          description: List them with `metaq group missed`, and add `--redeliver` or `--dismiss`.

      - alert: MetaqTransactionsOverdue
        expr: max by (cluster, node_id) (metaq_overdue_transactions) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node_id }} has transactions that are undecided after 15 back-checks: {{ $value | humanize }}"
          description: Check their producers, or decide each with `metaq txn commit` or `metaq txn rollback`.

      - alert: MetaqTransactionsGivenUp
        expr: max by (cluster, node_id) (metaq_given_up_transactions) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node_id }} has given up transactions, {{ $value | humanize }} of which are undecided"
          description: List them with `metaq txn list`, and decide each with `metaq txn commit` or `metaq txn rollback`.

      # The metric returns to 0 an hour after the last loss. Unlike increase(), it also shows a loss at the broker's start.
      - alert: MetaqLostMessages
        expr: sum by (cluster, node_id, cause) (metaq_recently_lost_messages) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node_id }} has lost {{ $value | humanize }} of its messages ({{ $labels.cause }})"
          description: "`metaq cluster health` names the broker, and that broker's log has a reason."

      - alert: MetaqCorruptRecords
        expr: max by (instance) (metaq_corrupt_records) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has corrupt records that no other broker has"
          description: Consumers skip them. Its log has their positions. Check its disk.

      - alert: MetaqQuarantinedMessages
        expr: max by (instance) (metaq_quarantined_files) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has truncated messages that its master lacks"
          description: Read them with `metaq store parked`, send again what is needed, and remove the files.
