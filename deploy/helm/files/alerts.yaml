# Prometheus alerting rules. They assume one scrape job for each cluster, with omnikv in its name.

groups:
  - name: omnikv
    rules:
      - alert: OmnikvNoLeader
        # The leader's host may not be scraped. The nodes that follow it then still report a quorum.
        expr: >-
          sum by (job) (omnikv_is_leader) == 0 unless on (job)
          (max by (job) (omnikv_has_quorum) == 1 unless on (job) omnikv_is_taking_over == 1)
        for: 10s
        labels:
          severity: critical
        annotations:
          summary: No node of {{ $labels.job }} leads, so writes fail. Run omnikv why. If half or more of the hosts are lost for good, run omnikv rescue on a survivor.

      - alert: OmnikvClusterDown
        # With service discovery, the targets of pods that are gone disappear, and so does their up.
        # A job that has had gateways but no node is not a cluster. OmnikvRedisUnavailable covers its gateways.
        expr: >-
          ((max by (job) (up{job=~".*omnikv.*"}) == 0 unless on (job) omnikv_is_leader)
          or (max by (job) (max_over_time(up{job=~".*omnikv.*"}[1d])) unless on (job) up))
          unless on (job) (max_over_time(omnikv_redis_is_ready[2d]) unless on (job) max_over_time(omnikv_is_leader[2d]))
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: No node of {{ $labels.job }} answers.

      - alert: OmnikvStatesDiffer
        # Equal states have one checksum for each index. Under load, only some scrapes find the nodes at the same index.
        expr: >-
          max by (job) (max_over_time((
          count by (job, format) (count_values by (job, format) ("value", omnikv_state_checksum))
          > count by (job, format) (count_values by (job, format) ("value", omnikv_state_checksum_index))
          )[10m:]))
        labels:
          severity: critical
        annotations:
          summary: Nodes of {{ $labels.job }} hold different states after the same entries. Run omnikv verify.

      - alert: OmnikvTwoClusters
        expr: max by (job, cluster, successor, rival) (omnikv_successor_running or omnikv_rival_running) == 1
        labels:
          severity: critical
        annotations:
          summary: Cluster {{ $labels.cluster }} of {{ $labels.job }} and a second cluster, {{ $labels.successor }}{{ $labels.rival }}, can both accept writes. Stop one of them.

      - alert: OmnikvNodeDown
        expr: up{job=~".*omnikv.*"} == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} does not answer. Restart or replace it.'

      - alert: OmnikvNodeNotReady
        expr: omnikv_is_ready == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} is not ready. Its /readyz says why.'

      - alert: OmnikvNodeDamaged
        # With a quorum of the other members, the wait ends within seconds.
        expr: omnikv_is_damaged == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} has damaged data and cannot replace itself. Keep its files, and run omnikv why.'

      - alert: OmnikvNodeReplacedItself
        expr: time() - (omnikv_self_replacement_timestamp_seconds != 0) < 86400
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} replaced itself {{ $value | humanizeDuration }} ago, because its data was damaged. Check its disk.'

      - alert: OmnikvFrequentLeaderChanges
        # A rolling restart of three nodes changes the leader at most three times.
        expr: max by (job) (increase(omnikv_leader_changes_total[10m])) > 4
        labels:
          severity: warning
        annotations:
          summary: The leader of {{ $labels.job }} keeps changing. Check its disks, CPUs and links.

      - alert: OmnikvZoneLossRisksWrites
        # A cluster that grows node by node is lopsided for a while.
        expr: max by (job, lost_zone) (omnikv_zone_loss_cost) == 2
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The loss of zone {{ $labels.lost_zone }} can lose acknowledged writes of {{ $labels.job }}. Move nodes to other zones.

      - alert: OmnikvAssertionFailed
        # increase() would miss a failure that precedes the first scrape of its process.
        expr: >-
          (omnikv_assertion_failures_total > 0
          unless omnikv_assertion_failures_total == omnikv_assertion_failures_total offset 1h)
          or (omnikv_redis_assertion_failures_total > 0
          unless omnikv_redis_assertion_failures_total == omnikv_redis_assertion_failures_total offset 1h)
          or (omnikv_archive_assertion_failures_total > 0
          unless omnikv_archive_assertion_failures_total == omnikv_archive_assertion_failures_total offset 1h)
        labels:
          severity: warning
        annotations:
          summary: '{{ or $labels.gateway $labels.instance }} reports a failed internal check, which is a bug in omnikv. Run omnikv status.'

      - alert: OmnikvSlowDisk
        # This is half of the default election timeout.
        expr: histogram_quantile(0.99, rate(omnikv_log_sync_duration_seconds_bucket[5m])) > 0.15
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.instance }} takes {{ $value | humanizeDuration }} to sync.

      - alert: OmnikvDiskStalled
        # The histogram above counts a sync only when it ends.
        expr: omnikv_log_sync_pending_seconds and omnikv_is_disk_stalled == 1
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: The disk of {{ $labels.instance }} has not finished a sync for {{ $value | humanizeDuration }}.

      - alert: OmnikvNodeFrozen
        # A node that is blocked in a write cannot be scraped, so its peers report it.
        expr: max by (job, peer) (omnikv_link_silent_seconds) > 10
        for: 15s
        labels:
          severity: warning
        annotations:
          summary: Node {{ $labels.peer }} of {{ $labels.job }} is connected, but has been silent for {{ $value | humanizeDuration }}. Its disk may have stalled. Run omnikv status on its host.

      - alert: OmnikvCpuStarved
        expr: avg_over_time(omnikv_is_cpu_starved[2m]) > 0.5
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} is starved of CPU. Check its CPU limit, and what else runs on its host.'

      - alert: OmnikvLinkDown
        expr: omnikv_link_up == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} does not hear node {{ $labels.peer }}.'

      - alert: OmnikvFollowerFallsBehind
        expr: omnikv_link_lag_entries > 10000 and deriv(omnikv_link_lag_entries[2m]) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Node {{ $labels.peer }} of {{ $labels.job }} falls further and further behind.

      - alert: OmnikvDiskAlmostFull
        expr: omnikv_disk_free_bytes < 4 * omnikv_disk_reserve_bytes
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} will soon reject writes for lack of disk space.'

      - alert: OmnikvQuotaAlmostUsed
        # A cache is meant to be full, so this alert and the next three subtract what can be evicted.
        expr: >-
          max by (job) ((omnikv_state_bytes - omnikv_evictable_bytes or omnikv_state_bytes)
          / omnikv_quota_bytes) > 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.job }} uses {{ $value | humanizePercentage }} of its quota.'

      - alert: OmnikvMemoryAlmostUsed
        expr: >-
          max by (job) (
          (omnikv_memory_data_bytes - (omnikv_memory_evictable_bytes or omnikv_evictable_bytes) or omnikv_memory_data_bytes)
          / omnikv_memory_budget_bytes > 0.8
          or (omnikv_heap_data_bytes - (omnikv_heap_evictable_bytes or omnikv_evictable_bytes) or omnikv_heap_data_bytes)
          / omnikv_heap_budget_bytes > 0.8)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.job }} uses {{ $value | humanizePercentage }} of its memory budget. Run omnikv status.'

      - alert: OmnikvQuotaUsedUp
        # A write that does not fit is rejected, so a full store usually stays just below its quota.
        expr: >-
          count by (job) ((omnikv_state_bytes - omnikv_evictable_bytes or omnikv_state_bytes)
          >= 0.99 * omnikv_quota_bytes)
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.job }} has used up its quota, and rejects writes that do not fit. Run omnikv status.'

      - alert: OmnikvMemoryFull
        expr: max by (job) (omnikv_memory_rejecting) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.job }} rejects writes for lack of memory. Run omnikv status.'

      - alert: OmnikvBackupOld
        # A cluster that was never backed up has no such series. Daily backups get two hours of slack.
        expr: >-
          min by (job) (omnikv_backup_age_seconds) > 26 * 3600
          or (max by (job) (omnikv_uptime_seconds) > 26 * 3600 unless on (job) omnikv_backup_age_seconds)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.job }} has had no backup for more than 26 hours. Run omnikv backup.'

      - alert: OmnikvArchiveBehind
        # omnikv backup --no-archive ends the alerts of an archive that was given up.
        # The first term covers a dead archive that a new node has never heard of.
        expr: >-
          max by (job) (min by (job, archive) (omnikv_archive_age_seconds)) > 120
          or min by (job) (omnikv_backup_age_seconds{kind="archive"}) > 120
        labels:
          severity: warning
        annotations:
          summary: The archive of {{ $labels.job }} is {{ $value | humanizeDuration }} behind. Run omnikv status.

      - alert: OmnikvArchiveMissing
        expr: max by (job) (omnikv_archive_expected) == 1 unless on (job) omnikv_backup_age_seconds{kind="archive"}
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.job }} should have an archive, but has none. Run omnikv backup with --follow or --no-archive.'

      - alert: OmnikvArchiveFailing
        expr: max by (job) (omnikv_archive_error) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The archiver of {{ $labels.job }} reports an error. Run omnikv status.
          # As a label, a changing message would restart the alert's time.
          description: '{{ range printf "max by (message) (omnikv_archive_error{job=%q})" $labels.job | query }}{{ .Labels.message }}{{ end }}'

      - alert: OmnikvArchiverDown
        # This covers each host with --backup, also while another host writes the archive. The range
        # keeps an archiver that fails again after each start from ending the alert.
        expr: >-
          max by (job, instance) (max_over_time(omnikv_archiver_state{state=~"down|failing"}[2m])) == 1
          or (max by (job, instance) (omnikv_archiver_state{state="waiting"}) == 1 and on (job, instance) omnikv_has_quorum == 1)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The archiver on {{ $labels.instance }} is down or cannot work. Run omnikv status on that host, or omnikv backup --no-archive to give the backup up.
          description: '{{ range printf "omnikv_archiver_error{job=%q,instance=%q}" $labels.job $labels.instance | query }}{{ .Labels.message }}{{ end }}'

      - alert: OmnikvArchiveGap
        expr: max by (job) (omnikv_archive_gaps - min_over_time(omnikv_archive_gaps[1h])) > 0
        labels:
          severity: warning
        annotations:
          summary: The archive of {{ $labels.job }} has a new gap. Run omnikv entries ARCHIVE.

      - alert: OmnikvRedisUnavailable
        # A gateway that was stopped, or whose host is gone, has no series. Only a job of nodes reports all gateways.
        expr: >-
          (max by (job) (omnikv_redis_is_ready) == 0 and on (job) omnikv_is_leader)
          or (max by (job) (omnikv_redis_expected) == 1 unless on (job) omnikv_redis_is_ready)
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: No Redis gateway of {{ $labels.job }} serves. Run omnikv status. If the gateways are gone for good, remove any config/redis.toml of a node, and run omnikv redis --forget.

      - alert: OmnikvQueueStuck
        # The leader has already waited for five minutes. The range bridges a change of the leader.
        expr: max by (job, library, db, queue) (max_over_time(omnikv_queues_stuck[2m])) > 0
        labels:
          severity: critical
        annotations:
          summary: No worker has taken the due jobs of {{ or $labels.queue "a queue" }} ({{ $labels.library }}, database {{ $labels.db }}) in {{ $labels.job }} for five minutes. Run omnikv queues. Start a worker, or pause or empty the queue.

      - alert: OmnikvQueueNotMoving
        # A long job looks like a handler that hangs, and a pause in Celery or Laravel like a stopped worker.
        expr: max by (job, library, db, queue) (max_over_time(omnikv_queue_idle_seconds{had_worker="true"}[2m])) > 600
        labels:
          severity: warning
        annotations:
          summary: No due job of {{ or $labels.queue "a queue" }} ({{ $labels.library }}, database {{ $labels.db }}) in {{ $labels.job }} has been taken for {{ $value | humanizeDuration }}. Run omnikv queues. Unless the queue is paused or a job takes that long, restart its workers.

      - alert: OmnikvQueueWithoutWorker
        # A dead-letter queue looks the same.
        expr: max by (job, library, db, queue) (max_over_time(omnikv_queue_idle_seconds{had_worker="false"}[2m])) > 600
        labels:
          severity: warning
        annotations:
          summary: Jobs wait in {{ or $labels.queue "a queue" }} ({{ $labels.library }}, database {{ $labels.db }}) of {{ $labels.job }}, which has never had a worker. Run omnikv queues, and compare its name with the workers'. Silence this for a dead-letter queue.

      - alert: OmnikvQueueFailing
        # In a quiet queue, one bad job that is retried looks the same.
        expr: max by (job, library, db, queue) (max_over_time(omnikv_queue_failing_seconds[2m])) > 600
        labels:
          severity: warning
        annotations:
          summary: Every job of {{ or $labels.queue "a queue" }} ({{ $labels.library }}, database {{ $labels.db }}) in {{ $labels.job }} has failed for {{ $value | humanizeDuration }}. Run omnikv queues to see the commonest error.

      - alert: OmnikvFlushed
        expr: time() - max by (job, db) (omnikv_flush_timestamp_seconds) < 3600
        labels:
          severity: critical
        annotations:
          summary: Database {{ $labels.db }} of {{ $labels.job }} was flushed {{ $value | humanizeDuration }} ago. To take that back, run omnikv undo. This alert ends with the undo, after an hour, or with omnikv undo --forget, after which no earlier flush can be undone from the nodes.

      - alert: OmnikvFormerHostHasKey
        expr: max by (job) (omnikv_former_host_has_key) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: A host that has left {{ $labels.job }} had the key of its certificate authority, and can still act as a node. On a node's host, run omnikv authority replace --save DIR. If that host also had the backup key or the bucket's credentials, replace those too, unless its disk is wiped.

      - alert: OmnikvRedisGatewayNotReady
        expr: omnikv_redis_is_ready == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: The Redis gateway of {{ or $labels.gateway $labels.instance }} is down or has no quorum.

      - alert: OmnikvClientLockedOut
        expr: max by (job) (omnikv_locked_out_clients) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: The nodes of {{ $labels.job }} keep rejecting a gateway or client. Run omnikv status.

      - alert: OmnikvRedisGatewayRestarts
        expr: increase(omnikv_redis_restarts_total[10m]) > 3
        labels:
          severity: warning
        annotations:
          summary: The Redis gateway of {{ $labels.instance }} keeps dying. Run omnikv logs redis there.

      - alert: OmnikvRedisConnectionsAlmostUsed
        expr: omnikv_redis_clients / omnikv_redis_max_clients > 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The Redis gateway of {{ or $labels.gateway $labels.instance }} uses {{ $value | humanizePercentage }} of its connections.

      - alert: OmnikvRedisRejectsClients
        expr: omnikv_redis_clients >= omnikv_redis_max_clients and ignoring (reason) omnikv_redis_connections_rejected_total{reason="limit"} > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The Redis gateway of {{ or $labels.gateway $labels.instance }} rejects new clients, because all its connections are in use.

      - alert: OmnikvRedisLoginsFail
        expr: rate(omnikv_redis_logins_failed_total[5m]) > 0.1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Clients of {{ or $labels.gateway $labels.instance }} keep sending wrong passwords.

      - alert: OmnikvRedisCertificateExpired
        expr: omnikv_redis_certificate_expiry_timestamp_seconds <= time()
        labels:
          severity: critical
        annotations:
          summary: The Redis certificate of {{ or $labels.gateway $labels.instance }} has expired, so clients cannot connect. Replace its files.

      - alert: OmnikvRedisCertificateExpires
        # Only a certificate that the operator has supplied expires.
        expr: omnikv_redis_certificate_expiry_timestamp_seconds - time() < 14 * 24 * 3600
        labels:
          severity: warning
        annotations:
          summary: The Redis certificate of {{ or $labels.gateway $labels.instance }} expires within 14 days. Replace its files.
