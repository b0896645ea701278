# Coinbase Exchange. Not certified, and tested only against a mock: see docs/venues/fix-brokers.md.
# SENDER is the API key.
node: {data: data}
venues:
  - name: BROKER
    kind: fix
    live: true
    accounts: [{account: ACCOUNT, addr: "127.0.0.1:9001", sender: SENDER, target: Coinbase}]
    dialect:
      version: FIXT.1.1
      no_replace: true # only the connection that placed an order can replace it
      no_stop_market: true
      time_in_force: [gtc, ioc, fok]
    session:
      heartbeat: 30s
      tls: {mode: server}
      sender_sub: none
      reset: {on_logon: true}
      fence: operator # each API key can have a session
      username: SENDER
      password: "file:passphrase"
      sign: {method: hmac-sha256, key: "file:api-secret", key_encoding: base64, fields: [52, 35, 34, 49, 56, 554]}
      id_format: uuid
      symbols: [{symbol: ACME, broker: ACME-USD}]
      omit:
        - {messages: [D], tags: [1, 60]}
        - {messages: [F], tags: [1, 38, 54, 60]}
        - {messages: [H], tags: [1, 54, 790]}
      codes: [{tag: 18, ours: "6", broker: A}] # post-only
      hook: {name: coinbase-exchange}
orders: {position_check: 0s} # the broker has no position requests
# The rest is a placeholder.
feeds: [{format: fix, options: {addr: "127.0.0.1:9002", sender: SENDER, target: PRICES, heartbeat: 2s}}]
instruments: [{symbol: ACME, currency: USD, tick: "0.01", lot: "1", multiplier: "1"}]
strategies: [{use: cross}]
notify: [] # name a receiver, unless Prometheus pages you
risk:
  preset: {name: standard, max_order_value: 5000, max_position_value: 10000, max_daily_loss: 500}
