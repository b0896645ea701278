# Alpaca. Not certified, and tested only against a mock: see docs/venues/fix-brokers.md.
node: {data: data}
venues:
  - name: BROKER
    kind: fix
    live: true
    accounts: [{account: ACCOUNT, addr: "127.0.0.1:9001", sender: SENDER, target: ALPACA}]
    dialect:
      version: FIX.4.2
      resend: true
      no_order_status: true
    session:
      heartbeat: 30s
      tls: {mode: server}
      sender_sub: none
      omit:
        - {messages: [D], tags: [114]}
        - {messages: [F], tags: [37, 38]}
        - {messages: [G], tags: [37]}
      codes: [{tag: 54, ours: "5", broker: "2"}] # short sales are not marked
orders: {position_check: 0s} # the broker has no position requests
# The rest is a placeholder.
feeds: [{format: fix, options: {addr: "127.0.0.1:9002", sender: SENDER, target: PRICES, heartbeat: 2s}}]
instruments: [{symbol: ACME, currency: USD, tick: "0.01", lot: "1", multiplier: "1"}]
strategies: [{use: cross}]
notify: [] # name a receiver, unless Prometheus pages you
risk:
  preset: {name: standard, max_order_value: 5000, max_position_value: 10000, max_daily_loss: 500}
