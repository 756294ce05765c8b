# promtool test rules deploy/prometheus/rules.days.test.yml
#
# Troubles that take hours or days to count: looking at each minute of them would take long.
rule_files: [rules.yml]
evaluation_interval: 1h

tests:
  - name: one shard seats its newcomers and turns, one does neither, and one is stopped
    interval: 5m
    input_series:
      - { series: 'quorate_beacon_shard_awaited{instance="a", shard="1"}', values: "0 2x15 0x20" }
      - { series: 'quorate_beacon_shard_awaited{instance="a", shard="2"}', values: "0 1x36" }
      - { series: 'quorate_beacon_shard_epoch{instance="a", shard="1"}', values: "4x6 5x870" }
      - { series: 'quorate_beacon_shard_epoch{instance="a", shard="2"}', values: "4x877" }
      - { series: 'quorate_beacon_shard_awaited{instance="a", shard="3"}', values: "1x877" }
      - { series: 'quorate_beacon_shard_epoch{instance="a", shard="3"}', values: "1x877" }
      - { series: 'quorate_beacon_shard_stopped{instance="a", shard="3"}', values: "1x877" }
    alert_rule_test:
      - { alertname: QuorateNewcomerAwaited, eval_time: 1h }
      - alertname: QuorateNewcomerAwaited
        eval_time: 2h
        exp_alerts:
          - exp_labels: { severity: warning, shard: "2" }
            exp_annotations:
              summary: "validators that are drawn for shard 2 do not sit there"
              runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quoratenewcomerawaited
      - { alertname: QuorateShardNotTurning, eval_time: 71h }
      - alertname: QuorateShardNotTurning
        eval_time: 72h
        exp_alerts:
          - exp_labels: { severity: warning, shard: "2" }
            exp_annotations:
              summary: "shard 2 has had the same term for three days"
              runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quorateshardnotturning

  - name: one validator runs another version for more than a day
    interval: 5m
    input_series:
      - { series: 'quorate_build_info{instance="a", validator="0", version="0.2.0"}', values: "1x400" }
      - { series: 'quorate_peer_version{instance="a", peer="1", version="0.1.0"}', values: "1x400" }
      - { series: 'quorate_peer_connected{instance="a", peer="1"}', values: "1x400" }
    alert_rule_test:
      - { alertname: QuorateVersionsDiffer, eval_time: 23h }
      - alertname: QuorateVersionsDiffer
        eval_time: 25h
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: validators have run 2 versions for a day
              runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quorateversionsdiffer

  - name: who is gone keeps its old version, and that is no difference
    interval: 5m
    input_series:
      - { series: 'quorate_build_info{instance="a", version="0.2.0"}', values: "1x400" }
      - { series: 'quorate_peer_version{instance="a", peer="1", version="0.1.0"}', values: "1x400" }
      - { series: 'quorate_peer_connected{instance="a", peer="1"}', values: "0x400" }
    alert_rule_test:
      - { alertname: QuorateVersionsDiffer, eval_time: 25h }
