# Interactive Brokers. Not certified, and tested only against a mock: see docs/venues/fix-brokers.md.
# For stocks only. Most of this is assumed: compare it with the broker's FIX manual.
node: {data: data}
venues:
  - name: BROKER
    kind: fix
    live: true
    accounts: [{account: ACCOUNT, addr: "127.0.0.1:9001", sender: SENDER, target: TARGET}]
    dialect:
      version: FIX.4.2
      resend: true
    session:
      heartbeat: 30s
      tls: {mode: server}
      sender_sub: none
      tags:
        - {messages: [D, G], tag: 204, value: "0"} # a customer's order
        - {messages: [D, G], tag: 100, value: SMART}
orders: {position_check: 0s} # the broker has no position requests
# The rest is a placeholder.
feeds: [{format: fix, options: {addr: "127.0.0.1:9002", sender: SENDER, target: PRICES, heartbeat: 2s}}]
instruments: [{symbol: ACME, currency: USD, tick: "0.01", lot: "1", multiplier: "1"}]
strategies: [{use: cross}]
risk:
  preset: {name: standard, max_order_value: 5000, max_position_value: 10000, max_daily_loss: 500}
