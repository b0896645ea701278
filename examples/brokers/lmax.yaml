# LMAX. Not certified, and tested only against a mock: see docs/venues/fix-brokers.md.
# Quantities are contracts: set each instrument's multiplier to its contract size.
node: {data: data}
venues:
  - name: BROKER
    kind: fix
    live: true
    accounts: [{account: ACCOUNT, addr: "127.0.0.1:9001", sender: SENDER, target: LMXBD}]
    dialect:
      resend: true
      no_replace: true # a replace has no StopPx
      time_in_force: [day, gtc, ioc, fok]
    session:
      heartbeat: 30s
      tls: {mode: server}
      sender_sub: none
      username: "file:username"
      password: "file:password"
      security_id_source: "8"
      symbols: [{symbol: ACME, broker: "999999"}] # the LMAX ID
      omit:
        - {messages: [D], tags: [1, 114]}
        - {messages: [F], tags: [1, 37]}
        - {messages: [H], tags: [1, 37]}
      codes: [{tag: 54, ours: "5", broker: "2"}] # short sales are not marked
orders: {position_check: 0s} # the broker has no position requests
# The rest is a placeholder.
feeds: [{format: fix, options: {addr: "127.0.0.1:9002", sender: SENDER, target: PRICES, heartbeat: 2s}}]
instruments: [{symbol: ACME, currency: USD, tick: "0.01", lot: "1", multiplier: "1"}]
strategies: [{use: cross}]
notify: [] # name a receiver, unless Prometheus pages you
risk:
  preset: {name: standard, max_order_value: 5000, max_position_value: 10000, max_daily_loss: 500}
