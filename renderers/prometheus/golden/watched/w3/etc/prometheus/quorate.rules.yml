# Written by quorate: edit the lab, not this file.
groups:
  - name: "watched"
    rules:
      - alert: "HostDown"
        expr: "up{job=\"node\",host!=\"\"} == 0"
        for: "2m"
        labels:
          severity: "critical"
        annotations:
          summary: "{{ $labels.host }} does not answer"
      - alert: "TargetDown"
        expr: "up{job!=\"node\"} == 0"
        for: "2m"
        labels:
          severity: "warning"
        annotations:
          summary: "{{ $labels.job }} at {{ $labels.instance }} does not answer"
      - alert: "DiskFull"
        expr: "100 * node_filesystem_avail_bytes{fstype!~\"tmpfs|ramfs|squashfs|iso9660|fuse.*\"} / node_filesystem_size_bytes < 15"
        for: "15m"
        labels:
          severity: "warning"
        annotations:
          summary: "{{ $labels.mountpoint }} on {{ $labels.host }} has {{ $value | printf \"%.1f\" }} % left"
      - alert: "FactsStale"
        expr: "(time() - max by (host) (node_textfile_mtime_seconds{file=\"/var/lib/prometheus/node-exporter/quorate.prom\"}) > 300) or (max by (host) (up{job=\"node\"} == 1) unless on (host) node_textfile_mtime_seconds{file=\"/var/lib/prometheus/node-exporter/quorate.prom\"})"
        for: "5m"
        labels:
          severity: "warning"
        annotations:
          summary: "{{ $labels.host }} has sent no state for minutes: systemctl status quorate-facts.service"
      - alert: "ReloadFailed"
        expr: "{__name__=~\"(prometheus|alertmanager)_config_last_reload_successful\"} == 0"
        for: "5m"
        labels:
          severity: "warning"
        annotations:
          summary: "{{ $labels.job }} on {{ $labels.host }} keeps its old configuration: it could not read the new one"
      - alert: "QuorumMemberMissing"
        expr: "(count(quorate_quorum == 1) or vector(0)) < 3"
        for: "1m"
        labels:
          severity: "critical"
        annotations:
          summary: "{{ $value }} of 3 hosts say that they are in a quorate cluster"
      - alert: "QuorumLost"
        expr: "(count(quorate_quorum == 1) or vector(0)) == 0"
        for: "1m"
        labels:
          severity: "critical"
        annotations:
          summary: "none of w1, w2, w3 says that it is in a quorate cluster"
      - alert: "VirtualAddressTwice"
        expr: "sum by (network, address) (quorate_virtual_address) > 1"
        for: "1m"
        labels:
          severity: "critical"
        annotations:
          summary: "{{ $value }} hosts have the address {{ $labels.address }} in \"{{ $labels.network }}\""
      - alert: "VirtualAddressGone"
        expr: "max by (network, address) (quorate_virtual_address{network=~\"guests\"}) == 0"
        for: "1m"
        labels:
          severity: "critical"
        annotations:
          summary: "no host that answers has the address {{ $labels.address }} in \"{{ $labels.network }}\""
      - alert: "VpnPairDown"
        expr: "quorate_peer_reachable == 0 unless on (peer) label_replace(up{job=\"node\"} == 0, \"peer\", \"$1\", \"host\", \"(.+)\")"
        for: "2m"
        labels:
          severity: "warning"
        annotations:
          summary: "{{ $labels.host }} does not reach {{ $labels.peer }} through \"{{ $labels.network }}\""
      - alert: "DeployedHalfway"
        expr: "quorate_deployed_whole == 0"
        for: "1h"
        labels:
          severity: "warning"
        annotations:
          summary: "{{ $labels.host }} is between two commits: a deployment was not finished"
      - alert: "ManagedFilesChanged"
        expr: "quorate_managed_files_changed > 0"
        for: "15m"
        labels:
          severity: "warning"
        annotations:
          summary: "{{ $value }} deployed files on {{ $labels.host }} were changed: quorate drift"
      - alert: "QuorateGuestsAtRisk"
        expr: "quorate_trouble > 0"
        for: "10m"
        labels:
          severity: "warning"
        annotations:
          summary: "{{ $labels.host }} reports {{ $labels.kind }} for {{ $labels.subject }}: quorate status"
      - alert: "QuorateHealthStale"
        expr: "changes(quorate_health_time_seconds[20m]) == 0"
        for: "15m"
        labels:
          severity: "warning"
        annotations:
          summary: "{{ $labels.host }} has stopped looking after its disks: systemctl status quorate-health.service"
      - alert: "QuorateUpkeepDue"
        expr: "quorate_days_since_updates > 45 or quorate_restart_pending == 1 or quorate_update_unfinished == 1"
        for: "1h"
        labels:
          severity: "warning"
        annotations:
          summary: "{{ $labels.host }} waits for updates or a restart: quorate upkeep"
      - alert: "ManyLogins"
        expr: "count by (host) (rate(node_logins_total{user!~\"root|it's \\\"me\\\"\"}[5m]) > 5)"
        for: "10m"
        labels:
          severity: "critical"
        annotations:
          summary: "on {{ $labels.host }}: \"many\" logins # 100 %"
