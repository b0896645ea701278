name: impossible
hypothesis: Orders keep reaching a venue that is down. This drill must fail.
faults:
  - {at: 0s, for: 3s, inject: refuse-connections, target: venue}
expect:
  max_order_gap: 1s
