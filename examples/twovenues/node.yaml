# One strategy on two simulated exchanges. To trade elsewhere, change a venue's kind and add its feed.
node:
  data: ./data/n1
venues:
  - {name: EAST, kind: sim, accounts: [{account: E1}], fees: {maker: 0, taker: 0.02%}}
  - {name: WEST, kind: sim, accounts: [{account: W1}], fees: {maker: 0.05%, taker: 0.1%}}
instruments:
  - {symbol: ACME, venue: EAST, currency: USD, tick: 0.01, lot: 1, multiplier: 1}
  - {symbol: ACME, venue: WEST, currency: USD, tick: 0.01, lot: 1, multiplier: 1}
strategies:
  - use: hedge
    instruments: [ACME@EAST, ACME@WEST]
    params: {max_position: 10}
risk:
  first_open: auto
  preset: {name: standard, max_order_value: 5000, max_position_value: 10000, max_daily_loss: 500, short_sales: true}
