name: blocked-log
hypothesis: While nobody reads its log, a node trades on, restarts a strategy that panics, and raises a ticket for the dropped lines.
nodes: 1
portfolio: true
faults:
  - {at: 2s, for: 20s, inject: block-log, target: log}
  - {at: 5s, inject: panic, target: strategy}
expect:
  detected_within: 3s
  recovered_within: 6s
  max_order_gap: 3s
  strategies_resume: true
  reactions: [log-dropped, strategy-restarted]
  alerts: [FailshutQueueOverloaded]
