# A strategy that a protoactor-go program can reach, on the built-in simulated exchange.
node:
  data: ./data/n1
protoactor:
  listen: 127.0.0.1:7401
  certs: certs/n1
venues:
  - {name: SIM, kind: sim, accounts: [{account: A1}]}
instruments:
  - {symbol: ACME, venue: SIM, currency: USD, tick: 0.01, lot: 1, multiplier: 1}
strategies:
  - use: follower
risk:
  first_open: auto
  preset: {name: standard, max_order_value: 5000, max_position_value: 10000, max_daily_loss: 500}
