# Kraken Spot. Not certified, and tested only against a mock: see docs/venues/fix-brokers.md.
node: {data: data}
venues:
  - name: BROKER
    kind: fix
    live: true
    accounts: [{account: ACCOUNT, addr: "127.0.0.1:9001", sender: SENDER, target: KRAKEN-TRD}]
    dialect:
      resend: true
      no_replace: true # an order cannot be replaced before it is acknowledged
      time_in_force: [gtc, ioc, fok]
    session:
      heartbeat: 30s
      tls: {mode: server}
      sender_sub: none
      reset: {at: "22:00"}
      username: "file:api-key"
      tags: [{messages: [A], tag: 8674, value: "1"}] # keep orders after a disconnect
      id_format: number
      symbols: [{symbol: ACME, broker: ACME/USD}]
      omit:
        - {messages: [D], tags: [1]}
        - {messages: [F], tags: [1, 38]}
        - {messages: [G], tags: [1]}
        - {messages: [H], tags: [1, 54, 790]}
      codes: [{tag: 18, ours: "6", broker: P}] # post-only
      hook: {name: kraken, secret: "file:api-secret"}
orders: {position_check: 0s} # the broker has no position requests
# The rest is a placeholder.
feeds: [{format: fix, options: {addr: "127.0.0.1:9002", sender: SENDER, target: PRICES, heartbeat: 2s}}]
instruments: [{symbol: ACME, currency: USD, tick: "0.01", lot: "1", multiplier: "1"}]
strategies: [{use: cross}]
notify: [] # name a receiver, unless Prometheus pages you
risk:
  preset: {name: standard, max_order_value: 5000, max_position_value: 10000, max_daily_loss: 500}
