# The rotation example on the built-in simulated exchange, whose account starts with 100,000.
#
#   failshut cluster init --config examples/rotation/node.yaml
#   failshut run --config examples/rotation/node.yaml
node:
  data: ./data/n1
venues:
  - {name: SIM, kind: sim, accounts: [{account: A1}], fees: {maker: 0.1%, taker: 0.1%}}
instruments:
  - {symbol: ACME, venue: SIM, currency: USD, tick: 0.01, lot: 1, multiplier: 1}
  - {symbol: BOLT, venue: SIM, currency: USD, tick: 0.01, lot: 1, multiplier: 1}
  - {symbol: CORE, venue: SIM, currency: USD, tick: 0.01, lot: 1, multiplier: 1}
  - {symbol: DART, venue: SIM, currency: USD, tick: 0.01, lot: 1, multiplier: 1}
strategies:
  - use: rotation
    bars: 1s
    params: {lookback: 4, every: 5, top: 2, weight: 0.02}   # small, because the simulated books are thin
risk:
  first_open: auto
  preset: {name: standard, max_order_value: 5000, max_position_value: 10000, max_daily_loss: 2000}
