name: ack-lost
# The drill's exchange may accept a used order ID, so the node only asks it about the order. Alpaca is assumed to refuse a
# used ID for good. There the node also sends an order that is not found again, under its own ID.
hypothesis: An unacknowledged order is resolved by a status request and takes effect at most once. Only a venue that refuses a used ID, as we assume of Alpaca, would get it again.
nodes: 1
faults:
  - {at: 2s, for: 5s, inject: drop-acks, target: venue}
expect:
  detected_within: 4s
  recovered_within: 10s
  reactions: [order-unknown]
