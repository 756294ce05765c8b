# promtool test rules deploy/prometheus/rules.test.yml
#
# One validator of four, `a`, that has every trouble in turn; `b` has none, and no alert is ever about it.
rule_files: [rules.yml]
evaluation_interval: 1m

tests:
  - name: all is well
    interval: 30s
    input_series:
      - { series: 'up{job="quorate", instance="b"}', values: "1x240" }
      - { series: 'quorate_height{instance="b"}', values: "10+40x240" }
      - { series: 'quorate_certified_height{instance="b"}', values: "9+40x240" }
      - { series: 'quorate_quorum{instance="b"}', values: "3x240" }
      - { series: 'quorate_ready{instance="b"}', values: "1x240" }
      - { series: 'quorate_evidence_total{instance="b"}', values: "2x240" }
      - { series: 'quorate_peer_connected{instance="b", peer="0"}', values: "1x240" }
      - { series: 'quorate_peer_connected{instance="b", peer="2"}', values: "1x240" }
      - { series: 'quorate_peer_connected{instance="b", peer="3"}', values: "1x240" }
      - { series: 'quorate_log_sync_seconds_bucket{instance="b", le="0.05"}', values: "0+99x240" }
      - { series: 'quorate_log_sync_seconds_bucket{instance="b", le="+Inf"}', values: "0+99x240" }
      - { series: 'quorate_disk_free_bytes{instance="b"}', values: "5000000000-1000x240" }
      - { series: 'quorate_pool_bytes{instance="b"}', values: "70x240" }
      - { series: 'quorate_pool_limit_bytes{instance="b"}', values: "100x240" }
      - { series: 'quorate_build_info{instance="b", version="0.1.0"}', values: "1x240" }
      - { series: 'quorate_peer_version{instance="b", peer="0", version="0.1.0"}', values: "1x240" }
    promql_expr_test:
      - expr: ALERTS
        eval_time: 2h

  - name: one validator is down, and another one has lost it
    interval: 30s
    input_series:
      - { series: 'up{job="quorate", instance="a"}', values: "1 1 0x20" }
      - { series: 'up{job="node", instance="c"}', values: "0x20" }
      - { series: 'quorate_peer_connected{instance="b", peer="0"}', values: "1 1 0x20" }
      - { series: 'quorate_peer_connected{instance="b", peer="2"}', values: "1x20" }
      - { series: 'quorate_peer_connected{instance="b", peer="3"}', values: "1x20" }
      - { series: 'quorate_quorum{instance="b"}', values: "3x20" }
    alert_rule_test:
      - { alertname: QuorateDown, eval_time: 90s }
      - alertname: QuorateDown
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, job: quorate, instance: a }
            exp_annotations:
              summary: a does not answer
              runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quoratedown
      - { alertname: QuoratePeerLost, eval_time: 5m }
      - alertname: QuoratePeerLost
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, instance: b, peer: "0" }
            exp_annotations:
              summary: b gets nothing from validator 0
              runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quoratepeerlost
      - { alertname: QuorateTooFewPeers, eval_time: 10m }

  - name: one validator is down, then all are, then one is back
    interval: 30s
    input_series:
      - { series: 'up{job="quorate", instance="a"}', values: "0x30" }
      - { series: 'up{job="quorate", instance="c"}', values: "1x9 0x9 1x10" }
      - { series: 'quorate_certified_height{instance="c"}', values: "1+1x9 stale _x9 11+1x10" }
      - { series: 'up{job="node", instance="d"}', values: "1x30" }
    alert_rule_test:
      - { alertname: QuorateAllDown, eval_time: 4m }
      - { alertname: QuorateAllDown, eval_time: 6m }
      - alertname: QuorateAllDown
        eval_time: 7m
        exp_alerts: &all-down
          - exp_labels: { severity: page }
            exp_annotations:
              summary: no validator says whether heights are certified
              runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quoratealldown
      - { alertname: QuorateAllDown, eval_time: 10m }

  - name: the only pod is gone, and its target with it
    interval: 30s
    input_series:
      - { series: 'up{job="quorate", instance="a"}', values: "1 1 stale" }
    alert_rule_test:
      - { alertname: QuorateAllDown, eval_time: 3m, exp_alerts: *all-down }

  - name: one that stands by wakes nobody, and hides no member's end
    interval: 30s
    input_series:
      - { series: 'up{job="quorate", instance="c"}', values: "1x20" }
      - { series: 'up{job="quorate", instance="a"}', values: "_x10 0x10" }
    alert_rule_test:
      - { alertname: QuorateAllDown, eval_time: 4m }
      - { alertname: QuorateAllDown, eval_time: 7m, exp_alerts: *all-down }

  - name: two of four are gone, and nothing is certified
    interval: 30s
    input_series:
      - { series: 'quorate_certified_height{instance="a"}', values: "10 20 30 30x20" }
      - { series: 'quorate_peer_connected{instance="a", peer="1"}', values: "1x20" }
      - { series: 'quorate_peer_connected{instance="a", peer="2"}', values: "0x20" }
      - { series: 'quorate_peer_connected{instance="a", peer="3"}', values: "0x20" }
      - { series: 'quorate_quorum{instance="a"}', values: "3x20" }
      - { series: 'quorate_ready{instance="a"}', values: "1 1 0x20" }
    alert_rule_test:
      - { alertname: QuorateNothingCertified, eval_time: 90s }
      - alertname: QuorateNothingCertified
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: page, instance: a }
            exp_annotations:
              summary: a has seen no certificate for a minute
              runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quoratenothingcertified
      - alertname: QuorateTooFewPeers
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: page, instance: a }
            exp_annotations:
              summary: a sees fewer members than must take part
              runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quoratetoofewpeers
      - alertname: QuorateNotReady
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations:
              summary: a runs, but takes no part
              runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quoratenotready

  - name: the page goes on when the last validator of a chain that stands ends too
    interval: 30s
    input_series:
      - { series: 'up{job="quorate", instance="a"}', values: "1x9 0x20" }
      - { series: 'quorate_certified_height{instance="a"}', values: "30x9 stale" }
    alert_rule_test:
      - { alertname: QuorateAllDown, eval_time: 6m }
      - alertname: QuorateNothingCertified
        eval_time: 7m
        exp_alerts:
          - exp_labels: { severity: page, instance: a }
            exp_annotations:
              summary: a has seen no certificate for a minute
              runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quoratenothingcertified
      - { alertname: QuorateAllDown, eval_time: 7m, exp_alerts: *all-down }
      - { alertname: QuorateNothingCertified, eval_time: 10m }

  - name: of two that stand by, one is missed by its committee
    interval: 30s
    input_series:
      - { series: 'quorate_seat_empty{instance="a"}', values: "1x20" }
      - { series: 'quorate_seat_empty{instance="b"}', values: "0x20" }
    alert_rule_test:
      - alertname: QuorateNotReady
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations:
              summary: a runs, but takes no part
              runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quoratenotready

  - name: certificates fall behind, evidence turns up, clients are about to be refused
    interval: 30s
    input_series:
      - { series: 'quorate_height{instance="a"}', values: "150+100x20" }
      - { series: 'quorate_certified_height{instance="a"}', values: "49+100x20" }
      # The first evidence counts, for the counter starts at 0.
      - { series: 'quorate_evidence_total{instance="a"}', values: "0 0 1x20" }
      - { series: 'quorate_pool_bytes{instance="a"}', values: "1x20" }
      - { series: 'quorate_pool_limit_bytes{instance="a"}', values: "100x20" }
      - { series: 'quorate_pool_transactions{instance="a"}', values: "90x20" }
      - { series: 'quorate_pool_limit_transactions{instance="a"}', values: "100x20" }
    alert_rule_test:
      - alertname: QuorateCertificatesBehind
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations:
              summary: a has executed 101 heights that have no certificate
              runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quoratecertificatesbehind
      - { alertname: QuorateEvidence, eval_time: 30s }
      - alertname: QuorateEvidence
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations:
              summary: a has evidence against another validator
              runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quorateevidence
      - alertname: QuoratePoolFull
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations:
              summary: a turns clients away, or is about to
              runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quoratepoolfull

  - name: the disk is slow, and full within a day
    interval: 1m
    input_series:
      - { series: 'quorate_log_sync_seconds_bucket{instance="a", le="0.1"}', values: "0+90x60" }
      - { series: 'quorate_log_sync_seconds_bucket{instance="a", le="0.2"}', values: "0+100x60" }
      - { series: 'quorate_log_sync_seconds_bucket{instance="a", le="+Inf"}', values: "0+100x60" }
      - { series: 'quorate_disk_free_bytes{instance="a"}', values: "10000000000-10000000x60" }
    alert_rule_test:
      - alertname: QuorateSlowDisk
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations:
              summary: a sync of a's log takes 190ms
              runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quorateslowdisk
      - alertname: QuorateDiskFull
        eval_time: 45m
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations:
              summary: a's disk is nearly full, or will be within a day
              runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quoratediskfull

  - name: the disk stays full, and clients are refused though the pool has room
    interval: 15s
    input_series:
      - { series: 'quorate_disk_free_bytes{instance="a"}', values: "4096x200" }
      - { series: 'quorate_submissions_refused_total{instance="a", reason="PoolFull"}', values: "0+30x200" }
      # A single refusal, and others that are the clients' own fault.
      - { series: 'quorate_submissions_refused_total{instance="b", reason="PoolFull"}', values: "0x5 1x195" }
      - { series: 'quorate_submissions_refused_total{instance="b", reason="BadSequence"}', values: "0+30x200" }
    alert_rule_test:
      - alertname: QuorateDiskFull
        eval_time: 45m
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations:
              summary: a's disk is nearly full, or will be within a day
              runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quoratediskfull
      - alertname: QuoratePoolFull
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations:
              summary: a turns clients away, or is about to
              runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quoratepoolfull

  - name: one of two other shards acknowledges nothing any more
    interval: 30s
    input_series:
      - { series: 'quorate_shard_unacknowledged{instance="a", shard="2"}', values: "0x20 3x40" }
      - { series: 'quorate_shard_acknowledged{instance="a", shard="2"}', values: "7x60" }
      - { series: 'quorate_shard_unacknowledged{instance="a", shard="3"}', values: "5x60" }
      - { series: 'quorate_shard_acknowledged{instance="a", shard="3"}', values: "7+1x60" }
    alert_rule_test:
      - { alertname: QuorateShardSilent, eval_time: 14m }
      - alertname: QuorateShardSilent
        eval_time: 16m
        exp_alerts:
          - exp_labels: { severity: warning, instance: a, shard: "2" }
            exp_annotations:
              summary: shard 2 has not acknowledged 3 messages that a knows of
              runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quorateshardsilent

  - name: one shard forks and one falls silent
    interval: 1m
    input_series:
      - { series: 'quorate_beacon_shard_forked{instance="a", shard="1"}', values: "0 0 1 1" }
      - { series: 'quorate_beacon_shard_forked{instance="b", shard="1"}', values: "0 0 1 1" }
      - { series: 'quorate_beacon_shard_stopped{instance="a", shard="1"}', values: "0 0 1 1" }
      - { series: 'quorate_beacon_shard_forked{instance="a", shard="2"}', values: "0x3" }
      - { series: 'quorate_beacon_shard_stopped{instance="a", shard="2"}', values: "0 0 1 1" }
    alert_rule_test:
      - { alertname: QuorateShardForked, eval_time: 1m }
      - alertname: QuorateShardForked
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: page, shard: "1" }
            exp_annotations:
              summary: "shard 1 has certified two histories"
              runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quorateshardforked
      - { alertname: QuorateShardStopped, eval_time: 1m }
      - alertname: QuorateShardStopped
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: page, shard: "2" }
            exp_annotations:
              summary: "the beacon has stopped shard 2: payments from it wait, and those to it are refused"
              runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quorateshardstopped

  - name: one member lacks old rounds of randomness, and one the newest
    interval: 1m
    input_series:
      - { series: 'quorate_random_rounds_late{instance="a"}', values: "9000-1000x8" }
      - { series: 'quorate_random_rounds_late{instance="b"}', values: "1x8" }
    alert_rule_test:
      - { alertname: QuorateRoundsLate, eval_time: 4m }
      - alertname: QuorateRoundsLate
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations:
              summary: a lacks 3000 rounds of randomness
              runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quorateroundslate

  - name: one oracle falls silent, one halts for a moment, and one has never begun
    interval: 30s
    input_series:
      - { series: 'quorate_feed_fresh{instance="a", feed="1"}', values: "1x9 0x10" }
      - { series: 'quorate_feed_age_seconds{instance="a", feed="1"}', values: "0+30x20" }
      - { series: 'quorate_feed_fresh{instance="a", feed="2"}', values: "1x13 0 1x5" }
      - { series: 'quorate_feed_age_seconds{instance="a", feed="2"}', values: "0x20" }
      - { series: 'quorate_feed_fresh{instance="a", feed="3"}', values: "0x20" }
    alert_rule_test:
      - { alertname: QuorateFeedOut, eval_time: 5m }
      - alertname: QuorateFeedOut
        eval_time: 7m
        exp_alerts:
          - exp_labels: { severity: page, instance: a, feed: "1" }
            exp_annotations:
              summary: a has no price of feed 1 to trade or liquidate on
              runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quoratefeedout
