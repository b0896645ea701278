# Binance Spot. Not certified, and tested only against a mock: see docs/venues/fix-brokers.md.
# SENDER is a name of your choice, with at most eight characters.
node: {data: data}
venues:
  - name: BROKER
    kind: fix
    live: true
    accounts: [{account: ACCOUNT, addr: "127.0.0.1:9001", sender: SENDER, target: SPOT}]
    dialect:
      no_order_status: true
      no_replace: true
      exec_key: symbol
      time_in_force: [gtc, ioc, fok]
    session:
      heartbeat: 5s # after a lost connection, a logon must wait for two intervals
      tls: {mode: server}
      sender_sub: none
      reset: {on_logon: true}
      fence: operator # an account can have several sessions
      username: "file:api-key"
      sign: {method: ed25519, key: "file:private-key.pem", fields: [35, 49, 56, 34, 52]}
      tags: [{messages: [A], tag: 25035, value: "2"}] # process messages in order
      symbols: [{symbol: ACME, broker: ACMEUSDT}]
      omit:
        - {messages: [D], tags: [1, 60]}
        - {messages: [F], tags: [1, 38, 54, 60]}
      hook: {name: binance, stops: trigger}
orders: {position_check: 0s} # the broker has no position requests
# The rest is a placeholder.
feeds: [{format: fix, options: {addr: "127.0.0.1:9002", sender: SENDER, target: PRICES, heartbeat: 2s}}]
instruments: [{symbol: ACME, currency: USDT, tick: "0.01", lot: "1", multiplier: "1"}]
strategies: [{use: cross}]
notify: [] # name a receiver, unless Prometheus pages you
risk:
  preset: {name: standard, max_order_value: 5000, max_position_value: 10000, max_daily_loss: 500}
