node:
  data: ./data/n1
venues:
  - name: ALPACA
    kind: alpaca
    options: {environment: paper}
    accounts: [{account: A1}]
feeds:
  - name: alpaca
    venue: ALPACA
    format: alpaca
    options: {source: iex}
instruments:
  - {symbol: SPY, currency: USD, tick: 0.01, lot: 1, multiplier: 1, calendar: XNYS}
strategies:
  - use: cross
    params: {fast: 5, slow: 20, qty: 1}
risk:
  first_open: auto
  preset: {name: standard, max_order_value: 2000, max_position_value: 5000, max_daily_loss: 100}
