# Saxo. Not certified, and tested only against a mock: see docs/venues/fix-brokers.md.
# The fields of orders are assumed: add those that Saxo requires for your product.
node: {data: data}
venues:
  - name: BROKER
    kind: fix
    live: true
    accounts: [{account: ACCOUNT, addr: "127.0.0.1:9001", sender: SENDER, target: TARGET}]
    dialect:
      resend: true
      no_order_status: true
    session:
      heartbeat: 30s
      tls: {mode: server}
      sender_sub: none
      username: "file:username"
      password: "file:password"
      reset: {at: "12:00", weekday: sunday}
      omit: [{messages: [D, F, G], tags: [1]}]
      groups:
        - messages: [D, F, G]
          tag: 453
          fields:
            - {tag: 448, value: CLIENT_ID}
            - {tag: 447, value: D}
            - {tag: 452, value: "3"}
            - {tag: 448, value: ACCOUNT_ID}
            - {tag: 447, value: D}
            - {tag: 452, value: "38"}
orders: {position_check: 0s} # the broker has no position requests
# The rest is a placeholder.
feeds: [{format: fix, options: {addr: "127.0.0.1:9002", sender: SENDER, target: PRICES, heartbeat: 2s}}]
instruments: [{symbol: ACME, currency: USD, tick: "0.01", lot: "1", multiplier: "1"}]
strategies: [{use: cross}]
notify: [] # name a receiver, unless Prometheus pages you
risk:
  preset: {name: standard, max_order_value: 5000, max_position_value: 10000, max_daily_loss: 500}
