# Written by quorate: edit the lab, not this file. Of each alert that follows from the lab: when it fires, and when it does not.
rule_files:
  - "/etc/prometheus/quorate.rules.yml"
tests:
  - name: "HostDown fires"
    interval: 1m
    input_series:
      - series: "up{host=\"a\",instance=\"a:9100\",job=\"node\"}"
        values: "0x100"
      - series: "up{host=\"b\",instance=\"b:9100\",job=\"node\"}"
        values: "1x100"
    alert_rule_test:
      - alertname: "HostDown"
        eval_time: 12m
        exp_alerts:
          - exp_labels:
              host: "a"
              instance: "a:9100"
              job: "node"
              severity: "critical"
            exp_annotations:
              summary: "a does not answer"
  - name: "HostDown holds"
    interval: 1m
    input_series:
      - series: "up{host=\"a\",instance=\"a:9100\",job=\"node\"}"
        values: "1x100"
      - series: "up{instance=\"localhost:9100\",job=\"node\"}"
        values: "0x100"
    alert_rule_test:
      - alertname: "HostDown"
        eval_time: 12m
        exp_alerts: []
  - name: "TargetDown fires"
    interval: 1m
    input_series:
      - series: "up{instance=\"a:80\",job=\"web\"}"
        values: "0x100"
    alert_rule_test:
      - alertname: "TargetDown"
        eval_time: 12m
        exp_alerts:
          - exp_labels:
              instance: "a:80"
              job: "web"
              severity: "warning"
            exp_annotations:
              summary: "web at a:80 does not answer"
  - name: "TargetDown holds"
    interval: 1m
    input_series:
      - series: "up{instance=\"a:80\",job=\"web\"}"
        values: "1x100"
      - series: "up{host=\"a\",instance=\"a:9100\",job=\"node\"}"
        values: "0x100"
    alert_rule_test:
      - alertname: "TargetDown"
        eval_time: 12m
        exp_alerts: []
  - name: "DiskFull fires"
    interval: 1m
    input_series:
      - series: "node_filesystem_avail_bytes{host=\"a\",instance=\"a:9100\",job=\"node\",fstype=\"ext4\",mountpoint=\"/srv\"}"
        values: "145x100"
      - series: "node_filesystem_size_bytes{host=\"a\",instance=\"a:9100\",job=\"node\",fstype=\"ext4\",mountpoint=\"/srv\"}"
        values: "1000x100"
    alert_rule_test:
      - alertname: "DiskFull"
        eval_time: 25m
        exp_alerts:
          - exp_labels:
              host: "a"
              instance: "a:9100"
              job: "node"
              fstype: "ext4"
              mountpoint: "/srv"
              severity: "warning"
            exp_annotations:
              summary: "/srv on a has 14.5 % left"
  - name: "DiskFull holds"
    interval: 1m
    input_series:
      - series: "node_filesystem_avail_bytes{host=\"a\",instance=\"a:9100\",job=\"node\",fstype=\"ext4\",mountpoint=\"/srv\"}"
        values: "150x100"
      - series: "node_filesystem_size_bytes{host=\"a\",instance=\"a:9100\",job=\"node\",fstype=\"ext4\",mountpoint=\"/srv\"}"
        values: "1000x100"
      - series: "node_filesystem_avail_bytes{host=\"a\",instance=\"a:9100\",job=\"node\",fstype=\"squashfs\",mountpoint=\"/snap\"}"
        values: "0x100"
      - series: "node_filesystem_size_bytes{host=\"a\",instance=\"a:9100\",job=\"node\",fstype=\"squashfs\",mountpoint=\"/snap\"}"
        values: "1000x100"
    alert_rule_test:
      - alertname: "DiskFull"
        eval_time: 25m
        exp_alerts: []
  - name: "FactsStale fires"
    interval: 1m
    input_series:
      - series: "up{host=\"a\",instance=\"a:9100\",job=\"node\"}"
        values: "1x100"
    alert_rule_test:
      - alertname: "FactsStale"
        eval_time: 15m
        exp_alerts:
          - exp_labels:
              host: "a"
              severity: "warning"
            exp_annotations:
              summary: "a has sent no state for minutes: systemctl status quorate-facts.service"
  - name: "FactsStale holds"
    interval: 1m
    input_series:
      - series: "up{host=\"a\",instance=\"a:9100\",job=\"node\"}"
        values: "1x100"
      - series: "node_textfile_mtime_seconds{host=\"a\",instance=\"a:9100\",job=\"node\",file=\"/var/lib/prometheus/node-exporter/quorate.prom\"}"
        values: "0+60x100"
    alert_rule_test:
      - alertname: "FactsStale"
        eval_time: 15m
        exp_alerts: []
  - name: "ReloadFailed fires"
    interval: 1m
    input_series:
      - series: "alertmanager_config_last_reload_successful{host=\"a\",job=\"alertmanager\"}"
        values: "0x100"
    alert_rule_test:
      - alertname: "ReloadFailed"
        eval_time: 15m
        exp_alerts:
          - exp_labels:
              host: "a"
              job: "alertmanager"
              severity: "warning"
            exp_annotations:
              summary: "alertmanager on a keeps its old configuration: it could not read the new one"
  - name: "ReloadFailed holds"
    interval: 1m
    input_series:
      - series: "prometheus_config_last_reload_successful{host=\"a\",job=\"prometheus\"}"
        values: "1x100"
    alert_rule_test:
      - alertname: "ReloadFailed"
        eval_time: 15m
        exp_alerts: []
  - name: "QuorumMemberMissing fires"
    interval: 1m
    input_series:
      - series: "quorate_quorum{host=\"w1\",instance=\"w1:9100\",job=\"node\"}"
        values: "0x100"
      - series: "quorate_quorum{host=\"w2\",instance=\"w2:9100\",job=\"node\"}"
        values: "1x100"
      - series: "quorate_quorum{host=\"w3\",instance=\"w3:9100\",job=\"node\"}"
        values: "1x100"
    alert_rule_test:
      - alertname: "QuorumMemberMissing"
        eval_time: 11m
        exp_alerts:
          - exp_labels:
              severity: "critical"
            exp_annotations:
              summary: "2 of 3 hosts say that they are in a quorate cluster"
  - name: "QuorumMemberMissing holds"
    interval: 1m
    input_series:
      - series: "quorate_quorum{host=\"w1\",instance=\"w1:9100\",job=\"node\"}"
        values: "1x100"
      - series: "quorate_quorum{host=\"w2\",instance=\"w2:9100\",job=\"node\"}"
        values: "1x100"
      - series: "quorate_quorum{host=\"w3\",instance=\"w3:9100\",job=\"node\"}"
        values: "1x100"
    alert_rule_test:
      - alertname: "QuorumMemberMissing"
        eval_time: 11m
        exp_alerts: []
  - name: "QuorumLost fires"
    interval: 1m
    alert_rule_test:
      - alertname: "QuorumLost"
        eval_time: 11m
        exp_alerts:
          - exp_labels:
              severity: "critical"
            exp_annotations:
              summary: "none of w1, w2, w3 says that it is in a quorate cluster"
  - name: "QuorumLost holds"
    interval: 1m
    input_series:
      - series: "quorate_quorum{host=\"w1\",instance=\"w1:9100\",job=\"node\"}"
        values: "1x100"
      - series: "quorate_quorum{host=\"w2\",instance=\"w2:9100\",job=\"node\"}"
        values: "0x100"
      - series: "quorate_quorum{host=\"w3\",instance=\"w3:9100\",job=\"node\"}"
        values: "0x100"
    alert_rule_test:
      - alertname: "QuorumLost"
        eval_time: 11m
        exp_alerts: []
  - name: "VirtualAddressTwice fires"
    interval: 1m
    input_series:
      - series: "quorate_virtual_address{host=\"a\",instance=\"a:9100\",job=\"node\",network=\"net\",address=\"10.0.0.1\"}"
        values: "1x100"
      - series: "quorate_virtual_address{host=\"b\",instance=\"b:9100\",job=\"node\",network=\"net\",address=\"10.0.0.1\"}"
        values: "1x100"
      - series: "quorate_virtual_address{host=\"c\",instance=\"c:9100\",job=\"node\",network=\"net\",address=\"10.0.0.1\"}"
        values: "0x100"
    alert_rule_test:
      - alertname: "VirtualAddressTwice"
        eval_time: 11m
        exp_alerts:
          - exp_labels:
              network: "net"
              address: "10.0.0.1"
              severity: "critical"
            exp_annotations:
              summary: "2 hosts have the address 10.0.0.1 in \"net\""
  - name: "VirtualAddressTwice holds"
    interval: 1m
    input_series:
      - series: "quorate_virtual_address{host=\"a\",instance=\"a:9100\",job=\"node\",network=\"net\",address=\"10.0.0.1\"}"
        values: "1x100"
      - series: "quorate_virtual_address{host=\"b\",instance=\"b:9100\",job=\"node\",network=\"net\",address=\"10.0.0.1\"}"
        values: "0x100"
    alert_rule_test:
      - alertname: "VirtualAddressTwice"
        eval_time: 11m
        exp_alerts: []
  - name: "VirtualAddressGone fires"
    interval: 1m
    input_series:
      - series: "quorate_virtual_address{host=\"a\",instance=\"a:9100\",job=\"node\",network=\"guests\",address=\"10.0.0.1\"}"
        values: "0x100"
      - series: "quorate_virtual_address{host=\"b\",instance=\"b:9100\",job=\"node\",network=\"guests\",address=\"10.0.0.1\"}"
        values: "0x100"
    alert_rule_test:
      - alertname: "VirtualAddressGone"
        eval_time: 11m
        exp_alerts:
          - exp_labels:
              network: "guests"
              address: "10.0.0.1"
              severity: "critical"
            exp_annotations:
              summary: "no host that answers has the address 10.0.0.1 in \"guests\""
  - name: "VirtualAddressGone holds"
    interval: 1m
    input_series:
      - series: "quorate_virtual_address{host=\"a\",instance=\"a:9100\",job=\"node\",network=\"guests\",address=\"10.0.0.1\"}"
        values: "1x100"
      - series: "quorate_virtual_address{host=\"b\",instance=\"b:9100\",job=\"node\",network=\"guests\",address=\"10.0.0.1\"}"
        values: "0x100"
    alert_rule_test:
      - alertname: "VirtualAddressGone"
        eval_time: 11m
        exp_alerts: []
  - name: "VpnPairDown fires"
    interval: 1m
    input_series:
      - series: "quorate_peer_reachable{host=\"a\",instance=\"a:9100\",job=\"node\",network=\"net\",peer=\"b\"}"
        values: "0x100"
      - series: "up{host=\"b\",instance=\"b:9100\",job=\"node\"}"
        values: "1x100"
    alert_rule_test:
      - alertname: "VpnPairDown"
        eval_time: 12m
        exp_alerts:
          - exp_labels:
              host: "a"
              instance: "a:9100"
              job: "node"
              network: "net"
              peer: "b"
              severity: "warning"
            exp_annotations:
              summary: "a does not reach b through \"net\""
  - name: "VpnPairDown holds"
    interval: 1m
    input_series:
      - series: "quorate_peer_reachable{host=\"a\",instance=\"a:9100\",job=\"node\",network=\"net\",peer=\"b\"}"
        values: "0x100"
      - series: "up{host=\"b\",instance=\"b:9100\",job=\"node\"}"
        values: "0x100"
    alert_rule_test:
      - alertname: "VpnPairDown"
        eval_time: 12m
        exp_alerts: []
  - name: "DeployedHalfway fires"
    interval: 1m
    input_series:
      - series: "quorate_deployed_whole{host=\"a\",instance=\"a:9100\",job=\"node\"}"
        values: "0x100"
    alert_rule_test:
      - alertname: "DeployedHalfway"
        eval_time: 70m
        exp_alerts:
          - exp_labels:
              host: "a"
              instance: "a:9100"
              job: "node"
              severity: "warning"
            exp_annotations:
              summary: "a is between two commits: a deployment was not finished"
  - name: "DeployedHalfway holds"
    interval: 1m
    input_series:
      - series: "quorate_deployed_whole{host=\"a\",instance=\"a:9100\",job=\"node\"}"
        values: "1x100"
    alert_rule_test:
      - alertname: "DeployedHalfway"
        eval_time: 70m
        exp_alerts: []
  - name: "ManagedFilesChanged fires"
    interval: 1m
    input_series:
      - series: "quorate_managed_files_changed{host=\"a\",instance=\"a:9100\",job=\"node\"}"
        values: "2x100"
    alert_rule_test:
      - alertname: "ManagedFilesChanged"
        eval_time: 25m
        exp_alerts:
          - exp_labels:
              host: "a"
              instance: "a:9100"
              job: "node"
              severity: "warning"
            exp_annotations:
              summary: "2 deployed files on a were changed: quorate drift"
  - name: "ManagedFilesChanged holds"
    interval: 1m
    input_series:
      - series: "quorate_managed_files_changed{host=\"a\",instance=\"a:9100\",job=\"node\"}"
        values: "0x100"
    alert_rule_test:
      - alertname: "ManagedFilesChanged"
        eval_time: 25m
        exp_alerts: []
  - name: "QuorateGuestsAtRisk fires"
    interval: 1m
    input_series:
      - series: "quorate_trouble{host=\"a\",instance=\"a:9100\",job=\"node\",kind=\"degraded\",subject=\"rpool\"}"
        values: "1x100"
    alert_rule_test:
      - alertname: "QuorateGuestsAtRisk"
        eval_time: 20m
        exp_alerts:
          - exp_labels:
              host: "a"
              instance: "a:9100"
              job: "node"
              kind: "degraded"
              subject: "rpool"
              severity: "warning"
            exp_annotations:
              summary: "a reports degraded for rpool: quorate status"
  - name: "QuorateGuestsAtRisk holds"
    interval: 1m
    input_series:
      - series: "up{host=\"a\",instance=\"a:9100\",job=\"node\"}"
        values: "1x100"
    alert_rule_test:
      - alertname: "QuorateGuestsAtRisk"
        eval_time: 20m
        exp_alerts: []
  - name: "QuorateHealthStale fires"
    interval: 1m
    input_series:
      - series: "quorate_health_time_seconds{host=\"a\",instance=\"a:9100\",job=\"node\"}"
        values: "1x100"
    alert_rule_test:
      - alertname: "QuorateHealthStale"
        eval_time: 25m
        exp_alerts:
          - exp_labels:
              host: "a"
              instance: "a:9100"
              job: "node"
              severity: "warning"
            exp_annotations:
              summary: "a has stopped looking after its disks: systemctl status quorate-health.service"
  - name: "QuorateHealthStale holds"
    interval: 1m
    input_series:
      - series: "quorate_health_time_seconds{host=\"a\",instance=\"a:9100\",job=\"node\"}"
        values: "0+60x100"
    alert_rule_test:
      - alertname: "QuorateHealthStale"
        eval_time: 25m
        exp_alerts: []
  - name: "QuorateUpkeepDue fires"
    interval: 1m
    input_series:
      - series: "quorate_days_since_updates{host=\"a\",instance=\"a:9100\",job=\"node\"}"
        values: "46x100"
    alert_rule_test:
      - alertname: "QuorateUpkeepDue"
        eval_time: 70m
        exp_alerts:
          - exp_labels:
              host: "a"
              instance: "a:9100"
              job: "node"
              severity: "warning"
            exp_annotations:
              summary: "a waits for updates or a restart: quorate upkeep"
  - name: "QuorateUpkeepDue holds"
    interval: 1m
    input_series:
      - series: "quorate_days_since_updates{host=\"a\",instance=\"a:9100\",job=\"node\"}"
        values: "45x100"
      - series: "quorate_restart_pending{host=\"a\",instance=\"a:9100\",job=\"node\"}"
        values: "0x100"
    alert_rule_test:
      - alertname: "QuorateUpkeepDue"
        eval_time: 70m
        exp_alerts: []
