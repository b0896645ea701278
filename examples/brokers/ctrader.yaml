# cTrader. Not certified, and tested only against a mock: see docs/venues/fix-brokers.md.
# The sender is the environment, the broker's UID and your login. Use a netting account.
node: {data: data}
venues:
  - name: BROKER
    kind: fix
    live: true
    accounts: [{account: ACCOUNT, addr: "127.0.0.1:9001", sender: demo.SENDER.12345, target: CSERVER}]
    dialect:
      mass_status: true
      empty_mass_status: no orders found
      time_in_force: [gtc, ioc]
      emulate_ioc: true # every limit order is GTC
    session:
      heartbeat: 30s
      tls: {mode: server}
      target_sub: TRADE
      reset: {on_logon: true}
      username: "12345"
      password: "file:password"
      symbols: [{symbol: ACME, broker: "999999"}] # the broker's symbol ID
      omit:
        - {messages: [D], tags: [1, 114]}
        - {messages: [F], tags: [1, 38, 54, 55, 60]}
        - {messages: [G], tags: [1, 40, 54, 55, 59, 60]}
        - {messages: [H], tags: [1, 37, 55, 790]}
        - {messages: [AF], tags: [1]}
        - {messages: [AN], tags: [1, 60, 453, 581, 715, 724]}
      codes: [{tag: 54, ours: "5", broker: "2"}] # short sales are not marked
      hook: {name: ctrader}
feeds:
  - format: fix
    options: {addr: "127.0.0.1:9002", sender: demo.SENDER.12345, target: CSERVER, heartbeat: 2s, tls: {mode: server},
      target_sub: QUOTE, username: "12345", password: "file:password", symbols: [{symbol: ACME, broker: "999999"}],
      entry_key: id, trades: false} # depth entries have IDs, and trades are not offered
# The rest is a placeholder.
instruments: [{symbol: ACME, currency: USD, tick: "0.01", lot: "1", multiplier: "1"}]
strategies: [{use: cross}]
notify: [] # name a receiver, unless Prometheus pages you
risk:
  preset: {name: standard, max_order_value: 5000, max_position_value: 10000, max_daily_loss: 500}
