# Alerts of an operator, for Prometheus. `runbook` names the section of docs/runbooks.md that helps.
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
        expr: openpools_ready == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: The operator runs, but is not ready. "openpools status" says why.
          runbook: the-operator-is-not-ready
      - alert: OpenPoolsClientDown
        expr: openpools_endpoint_up == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A client is down, behind, or on another chain: {{ $labels.endpoint }}, {{ $labels.server }}."
          runbook: a-client-is-stuck
      - alert: OpenPoolsDutiesMissed
        expr: >-
          sum by (instance) (increase(openpools_duties_on_chain_total{included="no"}[1h]))
          / sum by (instance) (increase(openpools_duties_on_chain_total[1h])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the last hour's duties were not included on chain."
          runbook: duties-are-missed
      - alert: OpenPoolsMemberAbsent
        expr: >-
          sum by (instance, producer) (increase(openpools_duties_missed_total{type="attestation"}[1h]))
          / sum by (instance, producer) (increase(openpools_duties_due_total{type="attestation"}[1h])) > 0.5
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "Producer {{ $labels.producer }} misses most attestations. Even if the others carry its pools, it loses pay."
          runbook: this-member-is-absent
      - alert: OpenPoolsNoDuties
        expr: >-
          sum by (instance, producer) (openpools_active_seats) > 0
          unless sum by (instance, producer) (increase(openpools_duties_due_total{type="attestation"}[30m])) > 0
        for: 30m
        labels: { severity: critical }
        annotations:
          summary: "Producer {{ $labels.producer }} has active seats, but no attestations are scheduled."
          runbook: this-member-is-absent
      - alert: OpenPoolsShareMissing
        expr: openpools_active_seats{share="no"} > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "Producer {{ $labels.producer }} lacks its share of a pool, and cannot sign for it."
          runbook: this-member-is-absent
      - alert: OpenPoolsCheckInOld
        # An operator checks in every 7 days. A value is NaN after the producer has left.
        expr: time() - openpools_last_check_in_timestamp_seconds > 9 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "Producer {{ $labels.producer }} has not checked in for nine days, or never. It is drawn only while it does."
          runbook: the-check-in-is-old
      - alert: OpenPoolsCeremonyStalled
        # The operator sets this a day after the ceremony was due. There is no `for`: the `reason` label can change, which would reset it.
        expr: openpools_ceremony_stalled == 1
        labels: { severity: warning }
        annotations:
          summary: "The rotation or key generation of pool {{ $labels.pool }} is stalled: {{ $labels.reason }}. Producer {{ $labels.producer }} can lose the term's pay."
          runbook: a-ceremony-is-stalled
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
      - alert: OpenPoolsBackupOld
        expr: time() - openpools_last_backup_timestamp_seconds > 2 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: The keys have no backup of the last two days. A lost disk would cost the newer shares.
          runbook: the-backup-is-old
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
      - alert: OpenPoolsFewPeers
        expr: openpools_peers_connected < 0.67 * openpools_peers_known
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The operator reaches less than two thirds of the members of its clusters.
          runbook: few-peers
      - alert: OpenPoolsGasBalanceLow
        expr: openpools_operator_balance_eth < 0.05
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The operator key has {{ $value }} ETH for gas."
          runbook: little-eth-for-gas
      # A call that another operator has sent is not retried, so the alert fires only if calls keep being held back.
      - alert: OpenPoolsGasHeldBack
        expr: openpools_gas_held_back_timestamp_seconds > 0 and time() - openpools_gas_held_back_timestamp_seconds < 3 * 3600
        for: 6h
        labels: { severity: warning }
        annotations:
          summary: The gas ceiling or the daily budget has held transactions back for six hours.
          runbook: a-transaction-is-held-back
      - alert: OpenPoolsUpdate
        expr: openpools_unknown_fork_timestamp_seconds - time() < 60 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "A fork that this release does not support begins in {{ $value | humanizeDuration }}."
          runbook: an-update-is-due
      - alert: OpenPoolsBalanceProofLate
        expr: time() - openpools_last_balance_proof_timestamp_seconds > 3 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: No balance proof has been completed for three days. Withdrawals are delayed.
          runbook: no-balance-proof-for-days
