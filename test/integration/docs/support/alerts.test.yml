# Cases for "promtool test rules". A sample every 5 minutes.
rule_files:
  - ../../../../docs/monitoring/alerts.yml
evaluation_interval: 5m
tests:
  - name: producer 1 sees a chain split in each epoch, 2 in a single one
    interval: 1m
    input_series:
      - { series: 'openpools_ready{instance="a"}', values: 1x40 }
      - { series: 'openpools_chain_split_epochs_total{instance="a",producer="1"}', values: 0x20 1x5 2x5 3x7 }
      - { series: 'openpools_chain_split_epochs_total{instance="a",producer="2"}', values: 0x20 1x19 }
    promql_expr_test:
      - expr: count by (alertname, producer) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="OpenPoolsChainSplit",producer="1"}', value: 1 }
  - name: producer 1 suspects one double vote and restarts, 2 suspects none
    interval: 5m
    input_series:
      - { series: 'openpools_ready{instance="a"}', values: 1x36 }
      - { series: 'openpools_suspected_double_votes_total{instance="a",producer="1"}', values: 0x5 1x5 0x24 }
      - { series: 'openpools_suspected_double_votes_total{instance="a",producer="2"}', values: 0x36 }
    promql_expr_test:
      - expr: count by (alertname, producer) (ALERTS{alertstate="firing"})
        eval_time: 3h
        exp_samples:
          - { labels: '{alertname="OpenPoolsPossibleDoubleVote",producer="1"}', value: 1 }
  - name: a has an unmounted backup disk, b has missed its ceremony, c has no quorum, d has lost its node, e is well
    interval: 5m
    input_series:
      - { series: 'openpools_findings{instance="a",code="BACKUP_ON_KEYS_DISK",severity="warning"}', values: 1x36 }
      - { series: 'openpools_findings{instance="b",code="NO_SHARE",severity="warning"}', values: 1x36 }
      - { series: 'openpools_active_seats{instance="b",producer="1",share="no"}', values: 1x36 }
      - { series: 'openpools_ready{instance="c"}', values: 0x36 }
      - { series: 'openpools_findings{instance="c",code="NO_QUORUM",severity="critical"}', values: 1x36 }
      - { series: 'openpools_duties_on_chain_total{instance="c",type="attestation",included="no"}', values: 0+1x36 }
      - { series: 'openpools_findings{instance="d",code="BEACON_NODE",severity="critical"}', values: 1x36 }
      - { series: 'openpools_findings{instance="e",code="PORT_UNPROVEN",severity="info"}', values: 1x36 }
      - { series: 'openpools_findings{instance="e",code="NO_QUORUM",severity="critical"}', values: 0x36 }
    promql_expr_test:
      - expr: count by (alertname, instance, severity) (ALERTS{alertstate="firing"})
        eval_time: 3h
        exp_samples:
          - { labels: '{alertname="OpenPoolsWarning",instance="a",severity="warning"}', value: 1 }
          - { labels: '{alertname="OpenPoolsWarning",instance="b",severity="warning"}', value: 1 }
          - { labels: '{alertname="OpenPoolsPoolStopped",instance="c",severity="critical"}', value: 1 }
          - { labels: '{alertname="OpenPoolsNotReady",instance="d",severity="critical"}', value: 1 }
  - name: a loses two of three attestations, b all for changing reasons, c one of five, and d a single one
    interval: 1m
    input_series:
      - { series: 'openpools_ready{instance="a"}', values: 1x60 }
      - series: 'openpools_findings{instance="a",code="NO_QUORUM",severity="critical"}'
        values: 1x12 0x5 1x12 0x5 1x12 0x5 1x12 0x5
      - series: 'openpools_findings{instance="b",code="NO_QUORUM",severity="critical"}'
        values: 1x5 0x5 1x5 0x5 1x5 0x5 1x5 0x5 1x5 0x5 1x5 0x5
      - series: 'openpools_findings{instance="b",code="POOL_STOPPED",severity="critical"}'
        values: 0x5 1x5 0x5 1x5 0x5 1x5 0x5 1x5 0x5 1x5 0x5 1x5
      - series: 'openpools_findings{instance="c",code="NO_QUORUM",severity="critical"}'
        values: 1x5 0x25 1x5 0x25
      - { series: 'openpools_duties_on_chain_total{instance="c",included="no"}', values: 0+1x60 }
      - { series: 'openpools_duties_on_chain_total{instance="c",included="yes"}', values: 0+4x60 }
      - series: 'openpools_findings{instance="d",code="NO_QUORUM",severity="critical"}'
        values: 0x40 1x12 0x10
    promql_expr_test:
      - expr: count by (alertname, instance) (count_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 1h
        exp_samples:
          - { labels: '{alertname="OpenPoolsPoolStopped",instance="a"}', value: 1 }
          - { labels: '{alertname="OpenPoolsPoolStopped",instance="b"}', value: 1 }
          - { labels: '{alertname="OpenPoolsDutiesMissed",instance="c"}', value: 1 }
  - name: with one seat each, a misses two attestations and b three, while c misses three of many
    interval: 1m
    input_series:
      - { series: 'openpools_ready{instance="a"}', values: 1x60 }
      - { series: 'openpools_duties_on_chain_total{instance="a",included="no"}', values: 5x10 6x10 7x38 }
      - { series: 'openpools_duties_on_chain_total{instance="a",included="yes"}', values: 0+0.1x60 }
      - { series: 'openpools_duties_on_chain_total{instance="b",included="no"}', values: 0x10 1x10 2x10 3x27 }
      - { series: 'openpools_duties_on_chain_total{instance="b",included="yes"}', values: 0+0.1x60 }
      - { series: 'openpools_duties_on_chain_total{instance="c",included="no"}', values: 0x10 1x10 2x10 3x27 }
      - { series: 'openpools_duties_on_chain_total{instance="c",included="yes"}', values: 0+2x60 }
    promql_expr_test:
      - expr: count by (alertname, instance) (count_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 1h
        exp_samples:
          - { labels: '{alertname="OpenPoolsDutiesMissed",instance="b"}', value: 1 }
  - name: producer 1 is charged while it is off, 2 was charged long ago
    interval: 5m
    input_series:
      - { series: 'openpools_ready{instance="a"}', values: 1x620 }
      - { series: 'openpools_penalties_eth{instance="a",producer="1"}', values: NaN 0x300 _x280 NaN 0.1x38 }
      - { series: 'openpools_bond_missing_eth{instance="a",producer="1"}', values: 0x300 _x282 0.1x38 }
      - { series: 'openpools_penalties_eth{instance="a",producer="2"}', values: NaN 0.1x620 }
    promql_expr_test:
      - expr: count by (alertname, instance, producer) (ALERTS{alertstate="firing"})
        eval_time: 51h
        exp_samples:
          - { labels: '{alertname="OpenPoolsBondPenalized",instance="a",producer="1"}', value: 1 }
  - name: a has a late balance proof and a slashed pool, b has a finding with an alert of its own
    interval: 5m
    input_series:
      - { series: 'openpools_ready{instance="a"}', values: 1x12 }
      - { series: 'openpools_findings{instance="a",code="BALANCE_PROOF_LATE",severity="warning"}', values: 1x12 }
      - { series: 'openpools_findings{instance="a",code="POOL_SLASHED",severity="warning"}', values: 1x12 }
      - { series: 'openpools_findings{instance="b",code="CHAIN_SPLIT",severity="warning"}', values: 1x12 }
    promql_expr_test:
      - expr: count by (alertname, instance, code) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="OpenPoolsWarning",instance="a",code="BALANCE_PROOF_LATE"}', value: 1 }
          - { labels: '{alertname="OpenPoolsWarning",instance="a",code="POOL_SLASHED"}', value: 1 }
  - name: after an hour, a's fork is 49 hours away, b's 47, c's has begun, and d lacks none
    interval: 5m
    input_series:
      - { series: 'openpools_ready{instance="a"}', values: 1x12 }
      - { series: 'openpools_findings{instance="a",code="NODE_OUTDATED",severity="warning"}', values: 1x12 }
      - { series: 'openpools_missing_fork_timestamp_seconds{instance="a"}', values: 180000x12 }
      - { series: 'openpools_missing_fork_timestamp_seconds{instance="b"}', values: 172800x12 }
      - { series: 'openpools_missing_fork_timestamp_seconds{instance="c"}', values: 600x12 }
      - series: 'openpools_missing_fork_timestamp_seconds{instance="d"}'
        values: NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN
    promql_expr_test:
      - expr: count by (instance, severity) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples:
          - { labels: '{instance="a",severity="warning"}', value: 1 }
          - { labels: '{instance="b",severity="critical"}', value: 1 }
          - { labels: '{instance="c",severity="critical"}', value: 1 }
