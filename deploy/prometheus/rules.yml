# Alerts for validators that Prometheus scrapes under `job: quorate`. Those of severity `page` are worth waking somebody;
# the others can wait for the morning. What to do about each: docs/watching.md.
groups:
  - name: quorate
    rules:
      - alert: QuorateDown
        expr: up{job="quorate"} == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quoratedown

      # The other pages need the word of a validator that runs. A pod that is gone leaves no `up`, and one that stands by has no height.
      - alert: QuorateAllDown
        expr: >
          absent(up{job="quorate"} == 1)
          or (count(up{job="quorate"} == 0) and on () absent(quorate_certified_height))
        for: 2m
        labels:
          severity: page
        annotations:
          summary: no validator says whether heights are certified
          runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quoratealldown

      # Empty blocks make heights as well, so this holds without traffic.
      - alert: QuorateNothingCertified
        expr: quorate_certified_height == quorate_certified_height offset 1m
        # Until QuorateAllDown takes over, should the last validator go too.
        keep_firing_for: 3m
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} has seen no certificate for a minute"
          runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quoratenothingcertified

      - alert: QuorateTooFewPeers
        expr: sum without (peer) (quorate_peer_connected) + 1 < quorate_quorum
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} sees fewer members than must take part"
          runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quoratetoofewpeers

      - alert: QuorateCertificatesBehind
        expr: quorate_height - quorate_certified_height > 100
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has executed {{ $value }} heights that have no certificate"
          runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quoratecertificatesbehind

      - alert: QuoratePeerLost
        expr: quorate_peer_connected == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} gets nothing from validator {{ $labels.peer }}"
          runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quoratepeerlost

      - alert: QuorateNotReady
        expr: quorate_ready == 0 or quorate_seat_empty == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} runs, but takes no part"
          runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quoratenotready

      - alert: QuorateEvidence
        expr: increase(quorate_evidence_total[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has evidence against another validator"
          runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quorateevidence

      - alert: QuorateSlowDisk
        expr: histogram_quantile(0.99, rate(quorate_log_sync_seconds_bucket[5m])) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "a sync of {{ $labels.instance }}'s log takes {{ $value | humanizeDuration }}"
          runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quorateslowdisk

      - alert: QuorateDiskFull
        expr: predict_linear(quorate_disk_free_bytes[6h], 86400) < 0 or quorate_disk_free_bytes < 2 ^ 30
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}'s disk is nearly full, or will be within a day"
          runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quoratediskfull

      - alert: QuoratePoolFull
        expr: >
          quorate_pool_bytes / quorate_pool_limit_bytes > 0.8
          or quorate_pool_transactions / quorate_pool_limit_transactions > 0.8
          or sum without (reason) (rate(quorate_submissions_refused_total{reason="PoolFull"}[1m])) > 0.1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} turns clients away, or is about to"
          runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quoratepoolfull

      # Shards acknowledge within seconds, whoever of their members carries.
      - alert: QuorateShardSilent
        expr: >
          quorate_shard_unacknowledged > 0
          and quorate_shard_acknowledged == quorate_shard_acknowledged offset 5m
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "shard {{ $labels.shard }} has not acknowledged {{ $value }} messages that {{ $labels.instance }} knows of"
          runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quorateshardsilent

      # What validators of a beacon say of its shards, once for all of them.
      - alert: QuorateShardForked
        expr: max by (shard) (quorate_beacon_shard_forked) == 1
        labels:
          severity: page
        annotations:
          summary: "shard {{ $labels.shard }} has certified two histories"
          runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quorateshardforked

      - alert: QuorateShardStopped
        expr: max by (shard) (quorate_beacon_shard_stopped unless quorate_beacon_shard_forked == 1) == 1
        labels:
          severity: page
        annotations:
          summary: "the beacon has stopped shard {{ $labels.shard }}: payments from it wait, and those to it are refused"
          runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quorateshardstopped

      - alert: QuorateNewcomerAwaited
        expr: max by (shard) (quorate_beacon_shard_awaited unless quorate_beacon_shard_stopped == 1) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "validators that are drawn for shard {{ $labels.shard }} do not sit there"
          runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quoratenewcomerawaited

      # For epochs of a day, with turns of a day at most.
      - alert: QuorateShardNotTurning
        expr: >
          max by (shard) (quorate_beacon_shard_epoch unless quorate_beacon_shard_stopped == 1)
          == max by (shard) (quorate_beacon_shard_epoch offset 3d)
        labels:
          severity: warning
        annotations:
          summary: "shard {{ $labels.shard }} has had the same term for three days"
          runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quorateshardnotturning

      # A feed that has never had a price has no age, and no positions.
      - alert: QuorateFeedOut
        expr: quorate_feed_fresh == 0 and quorate_feed_age_seconds
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} has no price of feed {{ $labels.feed }} to trade or liquidate on"
          runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quoratefeedout

      - alert: QuorateRoundsLate
        expr: quorate_random_rounds_late > 10
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} lacks {{ $value }} rounds of randomness"
          runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quorateroundslate

      # By the word of those who are there: a member that is gone keeps the version that it had.
      - alert: QuorateVersionsDiffer
        expr: >
          count(count by (version) (
            quorate_build_info
            or (quorate_peer_version and on (instance, peer) quorate_peer_connected == 1)
          )) > 1
        for: 1d
        labels:
          severity: warning
        annotations:
          summary: "validators have run {{ $value }} versions for a day"
          runbook_url: https://github.com/quorate/quorate/blob/main/docs/watching.md#quorateversionsdiffer
