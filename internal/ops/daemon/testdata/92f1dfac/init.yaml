# `failshut config show FILE` prints every setting, including defaults and derived limits.
node:
  data: ./data/n1
admin:                          # resetting the firm-wide kill switch takes both of these operators
  uids: [{uid: self, roles: [viewer, trader, risk, admin], person: owner}]
  tokens: [{name: console, roles: [viewer, trader, risk, admin], sha256: "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"}]
venues:
  - name: SIM
    kind: sim                   # a simulated exchange inside the node; fix connects to a broker
instruments:
  - symbol: ACME
    currency: USD
    tick: 0.01
    lot: 1
    multiplier: 1
strategies:
  # With `process: true` (Linux), a strategy runs in its own process and cannot crash the node.
  - use: sma
    params: {fast: 10, slow: 30, qty: 1}
recording: {enabled: true}      # for `failshut strategy replay`; takes up to 10 GiB
orders:
  keep_stops: true              # a kill switch or a shutdown leaves stop-losses at the venue
risk:
  first_open: auto              # trade without waiting for two operators to approve
  preset:                       # after the first run, change limits with `failshut limits set`
    name: standard              # derives all other limits from these amounts
    max_order_value: 25000
    max_position_value: 50000   # all positions together
    max_daily_loss: 1000        # beyond this, positions can only be reduced
    short_sales: true
