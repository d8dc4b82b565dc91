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
  - name: producer 1 misses everything while the others carry the pool, 2 is well, 3 begins nothing, 4 lacks a share
    interval: 5m
    input_series:
      - { series: 'openpools_ready{instance="a"}', values: 1x36 }
      - { series: 'openpools_duties_on_chain_total{instance="a",type="attestation",included="yes"}', values: 0+3x36 }
      - { series: 'openpools_duties_on_chain_total{instance="a",type="attestation",included="no"}', values: 0x36 }
      - { series: 'openpools_duties_due_total{instance="a",producer="1",type="attestation"}', values: 0+1x36 }
      - {
          series: 'openpools_duties_missed_total{instance="a",producer="1",type="attestation",reason="LATE"}',
          values: 0+1x36,
        }
      - { series: 'openpools_duties_due_total{instance="a",producer="2",type="attestation"}', values: 0+1x36 }
      - {
          series: 'openpools_duties_missed_total{instance="a",producer="2",type="attestation",reason="LATE"}',
          values: 0x30 1x6,
        }
      - { series: 'openpools_active_seats{instance="a",producer="2",share="yes"}', values: 1x36 }
      - { series: 'openpools_duties_due_total{instance="a",producer="3",type="attestation"}', values: 0x36 }
      - { series: 'openpools_active_seats{instance="a",producer="3",share="yes"}', values: 1x36 }
      - { series: 'openpools_duties_due_total{instance="a",producer="4",type="attestation"}', values: 0+1x36 }
      - { series: 'openpools_active_seats{instance="a",producer="4",share="no"}', values: 1x36 }
      - { series: 'openpools_active_seats{instance="a",producer="5",share="no"}', values: 0x36 }
    promql_expr_test:
      - expr: count by (alertname, producer) (ALERTS{alertstate="firing"})
        eval_time: 3h
        exp_samples:
          - { labels: '{alertname="OpenPoolsMemberAbsent",producer="1"}', value: 1 }
          - { labels: '{alertname="OpenPoolsNoDuties",producer="3"}', value: 1 }
          - { labels: '{alertname="OpenPoolsShareMissing",producer="4"}', value: 1 }
  - name: producer 1 is charged while it is off, 2 was charged long ago; a has no backup, b a new one, c no keys
    interval: 5m
    input_series:
      - { series: 'openpools_ready{instance="a"}', values: 1x620 }
      - { series: 'openpools_penalties_eth{instance="a",producer="1"}', values: NaN 0x300 _x280 NaN 0.1x38 }
      - { series: 'openpools_bond_missing_eth{instance="a",producer="1"}', values: 0x300 _x282 0.1x38 }
      - { series: 'openpools_penalties_eth{instance="a",producer="2"}', values: NaN 0.1x620 }
      - { series: 'openpools_last_backup_timestamp_seconds{instance="a"}', values: 0x620 }
      - { series: 'openpools_last_backup_timestamp_seconds{instance="b"}', values: 100000x620 }
      - {
          series: 'openpools_last_backup_timestamp_seconds{instance="c"}',
          values: _x590 NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN,
        }
    promql_expr_test:
      - expr: count by (alertname, instance, producer) (ALERTS{alertstate="firing"})
        eval_time: 51h
        exp_samples:
          - { labels: '{alertname="OpenPoolsBondPenalized",instance="a",producer="1"}', value: 1 }
          - { labels: '{alertname="OpenPoolsBondLow",instance="a",producer="1"}', value: 1 }
          - { labels: '{alertname="OpenPoolsBackupOld",instance="a"}', value: 1 }
  - name: producer 1 has never checked in, 2 did a week ago, 3 has left; the rotation of pool 7 is stalled, and that of 8 was
    interval: 1h
    input_series:
      - { series: 'openpools_last_check_in_timestamp_seconds{producer="1"}', values: 0x240 }
      - { series: 'openpools_last_check_in_timestamp_seconds{producer="2"}', values: 259200x240 }
      - { series: 'openpools_last_check_in_timestamp_seconds{producer="3"}', values: _x238 NaN NaN NaN }
      - { series: 'openpools_ceremony_stalled{producer="2",pool="7",reason="NO_FINALITY"}', values: 1x240 }
      - { series: 'openpools_ceremony_stalled{producer="2",pool="8",reason="BLOCKED"}', values: 1x200 }
    promql_expr_test:
      - expr: count by (alertname, producer, pool, reason) (ALERTS{alertname=~"OpenPools(CheckIn|Ceremony).*"})
        eval_time: 240h
        exp_samples:
          - { labels: '{alertname="OpenPoolsCheckInOld",producer="1"}', value: 1 }
          - { labels: '{alertname="OpenPoolsCeremonyStalled",producer="2",pool="7",reason="NO_FINALITY"}', value: 1 }
  - name: a holds a call back each hour, b did once, c never, and d has sent its call at last
    interval: 5m
    input_series:
      - { series: 'openpools_ready{instance="a"}', values: 1x96 }
      - {
          series: 'openpools_gas_held_back_timestamp_seconds{instance="a"}',
          values: 0x11 3600x11 7200x11 10800x11 14400x11 18000x11 21600x11 25200x12,
        }
      - { series: 'openpools_gas_held_back_timestamp_seconds{instance="b"}', values: 0x11 3600x84 }
      - { series: 'openpools_gas_held_back_timestamp_seconds{instance="c"}', values: 0x96 }
      - { series: 'openpools_gas_held_back_timestamp_seconds{instance="d"}', values: 0+300x90 0x5 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 8h
        exp_samples:
          - { labels: '{alertname="OpenPoolsGasHeldBack",instance="a"}', value: 1 }
