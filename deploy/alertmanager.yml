route:
  # Anything that is not marked as a ticket pages.
  receiver: page
  group_by: [alertname, job, slo]
  group_wait: 5s
  group_interval: 30s
  repeat_interval: 1h
  routes:
    - matchers: ['severity="ticket"']
      receiver: ticket
      group_wait: 1m
      group_interval: 10m
      repeat_interval: 1d

inhibit_rules:
  # A page replaces the ticket for the same objective.
  - source_matchers: ['severity="page"', 'slo!=""']
    target_matchers: ['severity="ticket"']
    equal: [job, instance, slo]
  # Without a leader, every gate on the node is closed.
  - source_matchers: ['alertname="FailshutQuorumLost"', 'severity="page"']
    target_matchers: ['alertname="FailshutGateClosed"']
    equal: [job, instance]

# Replace these webhooks with your paging and ticket systems.
receivers:
  - name: page
    webhook_configs: [{url: "http://127.0.0.1:5001/page"}]
  - name: ticket
    webhook_configs: [{url: "http://127.0.0.1:5001/ticket"}]
