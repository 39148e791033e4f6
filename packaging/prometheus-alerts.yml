# Example Prometheus alert rules for `winstorm-wins serve --metrics IP:PORT`.
# The rules assume a scrape job named "winstorm" and the default backup and pull intervals.
groups:
  - name: winstorm-wins
    rules:
      - alert: WinsDown
        expr: up{job="winstorm"} == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "The WINS server {{ $labels.instance }} cannot be scraped."
      - alert: WinsChangesSuspended
        expr: winstorm_wins_suspended == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} accepts no registrations, because its disk is full or failing."
      - alert: WinsUnhealthy
        expr: winstorm_wins_healthy == 0 unless winstorm_wins_suspended == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is unhealthy; /health gives the reasons."
      - alert: WinsDiskUnreliable
        expr: increase(winstorm_wins_disk_failures_total[1h]) > 2
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} fails or hangs repeatedly."
      - alert: WinsBackupOld
        expr: time() - winstorm_wins_last_backup_timestamp_seconds > 2 * 86400
        labels: { severity: warning }
        annotations:
          summary: "The last good backup of {{ $labels.instance }} is more than two days old."
      - alert: WinsReplicationStalled
        expr: winstorm_wins_replication_lag_seconds > 7200
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has not pulled from {{ $labels.partner }} for two hours."
      - alert: WinsRecordsDropped
        expr: |
          winstorm_wins_records_by_state{state="active"}
            < 0.5 * (winstorm_wins_records_by_state{state="active"} offset 1h)
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has lost half of its active records within an hour."
