name: feed-gap
hypothesis: Lost packets are detected and retransmitted while trading continues.
nodes: 1
faults:
  - {at: 2s, for: 8s, inject: drop-packets, target: feed, every: 100}
expect:
  detected_within: 3s
  recovered_within: 5s
  max_order_gap: 3s
  reactions: [feed-gap]
  alerts: []
