# Coinbase Prime. Not certified, and tested only against a mock: see docs/venues/fix-brokers.md.
# SENDER is the service account ID. The account and tag 1 are the portfolio ID.
node: {data: data}
venues:
  - name: BROKER
    kind: fix
    live: true
    accounts: [{account: 00000000-0000-4000-8000-000000000000, addr: "127.0.0.1:9001", sender: SENDER, target: COIN}]
    dialect:
      version: FIX.4.2
      resend: true
      no_replace: true # an order can be replaced only 25 times
      no_stop_market: true
      time_in_force: [gtc, ioc, fok]
    session:
      heartbeat: 30s
      tls: {mode: server}
      sender_sub: none
      reset: {at: "17:00", zone: America/New_York}
      fence: operator # each API key can have a session
      password: "file:passphrase"
      tags:
        - {messages: [A], tag: 1, value: 00000000-0000-4000-8000-000000000000}
        - {messages: [A], tag: 9407, secret: "file:api-key"}
      sign: {method: hmac-sha256, key: "file:api-secret", separator: none, fields: [52, 35, 34, 9407, 56, 554]}
      symbols: [{symbol: ACME, broker: ACME-USD}]
      omit:
        - {messages: [D], tags: [21, 60]}
        - {messages: [F], tags: [60]}
        - {messages: [H], tags: [1]}
      codes: [{tag: 18, ours: "6", broker: A}] # post-only
      hook: {name: coinbase-prime, stops: strategy}
orders: {position_check: 0s} # the broker has no position requests
# The rest is a placeholder.
feeds: [{format: fix, options: {addr: "127.0.0.1:9002", sender: SENDER, target: PRICES, heartbeat: 2s}}]
instruments: [{symbol: ACME, currency: USD, tick: "0.01", lot: "1", multiplier: "1"}]
strategies: [{use: cross}]
notify: [] # name a receiver, unless Prometheus pages you
risk:
  preset: {name: standard, max_order_value: 5000, max_position_value: 10000, max_daily_loss: 500}
