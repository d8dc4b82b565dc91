# Alerts of an operator, for Prometheus. `runbook` names the section of docs/runbooks.md that helps.
# Three alerts cover all findings of docs/reference/findings.md. The others watch what only shows over time.
groups:
  - name: openpools
    rules:
      - alert: OpenPoolsDown
        expr: absent(openpools_ready) or up{job="openpools"} == 0
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: The operator does not answer. Its pools miss this member.
          runbook: the-operator-does-not-run
      - alert: OpenPoolsNotReady
        # The sum has no `code`, so that a change of the cause does not start the five minutes again.
        expr: sum by (instance) (openpools_findings{severity="critical",code!~"NO_QUORUM|POOL_STOPPED"}) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: The operator runs, but is not ready. "openpools status" says why.
          runbook: the-operator-is-not-ready
      - alert: OpenPoolsPoolStopped
        # More than 15 of the last 30 minutes. That is longer than two epochs, so one lost attestation wakes nobody.
        # With `for`, each attestation that succeeds would start the wait again.
        expr: count_over_time((sum by (instance) (openpools_findings{code=~"NO_QUORUM|POOL_STOPPED"}) > 0)[30m:1m]) > 15
        labels: { severity: critical }
        annotations:
          summary: A pool has stopped, or loses most of its attestations. "openpools status" shows who signs.
          runbook: other-members-are-silent
      - alert: OpenPoolsWarning
        expr: openpools_findings{severity="warning"} > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: 'The operator reports {{ $labels.code }}. "openpools status" says what to do.'
          runbook: the-operator-has-a-warning
      - alert: OpenPoolsDutiesMissed
        expr: >-
          sum by (instance) (increase(openpools_duties_on_chain_total{included="no"}[1h]))
          / sum by (instance) (increase(openpools_duties_on_chain_total[1h])) > 0.1
          unless on (instance)
          max_over_time(ALERTS{alertname=~"OpenPoolsNotReady|OpenPoolsPoolStopped",alertstate="firing"}[1h])
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the last hour's duties were not included on chain."
          runbook: duties-are-missed
      - alert: OpenPoolsCheckInOld
        # An operator checks in every 7 days. A value is NaN after the producer has left.
        expr: time() - openpools_last_check_in_timestamp_seconds > 9 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "Producer {{ $labels.producer }} has not checked in for nine days, or never. It is drawn only while it does."
          runbook: the-check-in-is-old
      - alert: OpenPoolsBondPenalized
        # A value is NaN until the operator has read the bond. `>= 0` leaves those out.
        expr: openpools_penalties_eth > min_over_time((openpools_penalties_eth >= 0)[3d:5m])
        labels: { severity: warning }
        annotations:
          summary: "The bond of producer {{ $labels.producer }} was penalized within the last three days."
          runbook: the-bond-was-penalized
      - alert: OpenPoolsBondLow
        expr: openpools_bond_missing_eth > 0.05
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The bond of producer {{ $labels.producer }} lacks {{ $value | humanize }} ETH."
          runbook: the-bond-was-penalized
      - alert: OpenPoolsChainSplit
        # Two epochs out of three. A late block can make nodes disagree for a single epoch.
        expr: increase(openpools_chain_split_epochs_total[20m]) > 1.5
        labels: { severity: critical }
        annotations:
          summary: Your beacon node is on another chain than many members of a cluster, or than your other beacon nodes.
          runbook: the-chain-has-split
      - alert: OpenPoolsPossibleDoubleVote
        # It happens in a single slot, so the alert stays for a day.
        expr: increase(openpools_suspected_double_votes_total[1d]) > 0
        labels: { severity: warning }
        annotations:
          summary: A cluster was split between two attestations. Some members may hold evidence that can slash the pool.
          runbook: a-double-vote-is-suspected
      # A call that another operator has sent is not retried, so the alert fires only if calls keep being held back.
      - alert: OpenPoolsGasHeldBack
        expr: openpools_gas_held_back_timestamp_seconds > 0 and time() - openpools_gas_held_back_timestamp_seconds < 3 * 3600
        for: 6h
        labels: { severity: warning }
        annotations:
          summary: The gas ceiling or the daily budget has held transactions back for six hours.
          runbook: a-transaction-is-held-back
      - alert: OpenPoolsBalanceProofLate
        expr: time() - openpools_last_balance_proof_timestamp_seconds > 3 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: No balance proof has been completed for three days. Withdrawals are delayed.
          runbook: no-balance-proof-for-days
