# Settings of Alertmanager that send the operator's alerts to your phone, as Telegram messages.
# Replace the token and the chat's id below. docs/runbooks.md says where to get them.
route:
  receiver: phone
  # One message for each kind of alert, however many pools it is about.
  group_by: [alertname]
  group_wait: 30s
  group_interval: 5m
  repeat_interval: 24h
  routes:
    - matchers: [severity="critical"]
      repeat_interval: 4h

receivers:
  - name: phone
    telegram_configs:
      - api_url: https://api.telegram.org
        bot_token: "123456:replace-this-token"
        chat_id: 123456
        send_resolved: true
        # Plain text, so that no character in a summary can make Telegram refuse the message.
        parse_mode: ""
        # Telegram refuses more than 4,096 characters, so the message names at most five alerts of a group.
        message: |-
          {{ if eq .Status "resolved" }}Resolved{{ else }}{{ .CommonLabels.severity | title }}{{ end }}: {{ .CommonLabels.alertname }}
          {{- range $index, $alert := .Alerts.Firing }}{{ if lt $index 5 }}
          {{ with $alert.Labels.instance }}{{ . }}: {{ end }}{{ $alert.Annotations.summary }}
          {{- end }}{{ end }}
          {{- if gt (len .Alerts.Firing) 5 }}
          These are the first 5 of {{ len .Alerts.Firing }}.
          {{- end }}
          {{- if eq .Status "firing" }}
          See docs/runbooks.md#{{ .CommonAnnotations.runbook }}
          {{- end }}
