# Settings of Prometheus for an operator. Put alerts.yml beside this file, or add these three parts to your own.
rule_files:
  - alerts.yml

# alertmanager.yml sends the alerts on to your phone.
alerting:
  alertmanagers:
    - static_configs:
        - targets: ["127.0.0.1:9093"]

scrape_configs:
  # The alert OpenPoolsDown knows the job by this name.
  - job_name: openpools
    scrape_interval: 30s
    static_configs:
      # One target for each process. With operator/packaging/compose.yaml it is openpools:8645.
      - targets: ["127.0.0.1:8645"]
