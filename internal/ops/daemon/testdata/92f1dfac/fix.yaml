node: {data: data}
venues:
  - name: BROKER
    kind: fix
    live: true
    dialect: {version: FIX.4.4, mass_status: true, resend: true}
    accounts: [{account: A1, addr: "orders.broker.example:9001", sender: CLIENT, target: BROKER}]
    session:
      heartbeat: 30s
      tls: {mode: server, ca: broker-ca.pem}
      username: "file:username"
      password: "file:password"
      symbols: [{symbol: ACME, broker: ACME.N}]
      tags: [{messages: [D, G], tag: 21, value: "1"}]
feeds:
  - format: fix
    options:
      addr: "prices.broker.example:9002"
      sender: CLIENT-MD
      target: BROKER
      heartbeat: 2s
      tls: {mode: server, ca: broker-ca.pem}
      username: "file:username"
      password: "file:password"
      symbols: [{symbol: ACME, broker: ACME.N}]
instruments: [{symbol: ACME, currency: USD, tick: "0.01", lot: "1", multiplier: "1"}]
strategies: [{use: cross}]
risk:
  preset: {name: standard, max_order_value: 5000, max_position_value: 10000, max_daily_loss: 500}
