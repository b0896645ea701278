name: retry-storm
hypothesis: Status requests back off when the venue stops answering them.
nodes: 1
faults:
  - {at: 2s, for: 15s, inject: drop-acks, target: venue}
  - {at: 2s, for: 15s, inject: ignore-status, target: venue}
expect:
  orders_stop_within: 4s
  recovered_within: 20s
  max_retries: 100
  reactions: [order-unknown, breaker-open]
  alerts: [FailshutUnknownOrder]
