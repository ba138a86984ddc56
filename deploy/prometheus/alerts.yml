# What to do about each: docs/how-to/troubleshooting.md, "Alerts".
groups:
  - name: muster
    rules:
      - alert: MusterNoQuorum
        expr: max(muster_log_has_leader) == 0
        for: 15s
        labels: {severity: critical}
        annotations: {summary: "The cluster has no quorum, and refuses writes: muster status"}
      - alert: MusterMemberDown
        expr: up{job="muster"} == 0
        for: 30s
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} does not answer"}
      - alert: MusterMemberNotOnline
        expr: avg by (member, status) (incus_cluster_member_status{status=~"Offline|Blocked"}) > 0.5
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.member }} is {{ $labels.status }}"}
      - alert: MusterMemberWrong
        expr: muster_member_condemned == 1
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "The state of {{ $labels.instance }} has diverged from the cluster, and has not been replaced yet"}
      - alert: MusterMemberBehind
        expr: max by (member) (muster_member_lag_entries) > 10000
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.member }} is {{ $value }} Raft log entries behind the leader"}
      - alert: MusterSlowDisk
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(muster_log_write_seconds_bucket[5m]))) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "The 99th percentile of Raft log writes on {{ $labels.instance }} is {{ $value | humanizeDuration }}"}
      - alert: MusterPoolFull
        expr: incus_storage_pool_used_bytes / incus_storage_pool_size_bytes > 0.9
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "Storage pool {{ $labels.pool }} on {{ $labels.instance }} is {{ $value | humanizePercentage }} full"}
      - alert: MusterImageCopiesMissing
        expr: max(muster_image_copies_missing) > 0
        for: 30m
        labels: {severity: warning}
        annotations: {summary: "{{ $value }} copies of images are missing"}
      - alert: MusterReplicasLate
        expr: max by (instance) (muster_replicas_late) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $value }} replicas of instances on {{ $labels.instance }} are missing or old: muster status replicas"}
      - alert: MusterFailoverImpossible
        expr: min by (project, name) (muster_failover_possible) == 0
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "Instance {{ $labels.project }}/{{ $labels.name }} cannot fail over: muster replica list"}
      - alert: MusterVaultFailing
        expr: max by (vault) (muster_vault_failing) > 0
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "Backups to vault {{ $labels.vault }} are failing: muster vault show {{ $labels.vault }}"}
      - alert: MusterVaultUnrestorable
        expr: max by (vault) (muster_vault_unrestorable) > 0
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "A backup in vault {{ $labels.vault }} has failed verification: muster vault show {{ $labels.vault }}"}
      - alert: MusterWarnings
        expr: max(incus_warnings_total) > 0
        for: 15m
        labels: {severity: info}
        annotations: {summary: "{{ $value }} warnings are not acknowledged: incus warning list"}
