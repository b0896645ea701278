# Every member runs this file: `failshut run --config cluster.yaml --node ID`. ${node} stands for that ID.
# `failshut config show cluster.yaml` prints every setting, including defaults and derived limits.
node:
  data: "${node}/data"
cluster:
  name: main
  tls: {mode: mutual, cert: "${node}/member.pem", key: "${node}/member.key", ca: "${node}/ca.pem"}
  peers:                        # never reuse an id or a group
    - {id: n1, addr: "192.0.2.1:7101", admin: "192.0.2.1:7201", group: "10", role: voter}
    - {id: n2, addr: "192.0.2.2:7101", admin: "192.0.2.2:7201", group: "11", role: voter}
    - {id: n3, addr: "192.0.2.3:7101", admin: "192.0.2.3:7201", group: "12", role: voter}
admin:
  tls: {mode: server, cert: "${node}/admin.pem", key: "${node}/admin.key"}
  count_as_creator: true        # a token from `token create --out` is no second operator
  tokens:                       # add and revoke others with `failshut token`
    - {name: alice, roles: [viewer, trader, risk, admin], sha256: "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"}
# venues and feeds describe the simulated exchange of venue.yaml. To trade at a real venue, replace
# them before the first start, as docs/venues describes. Keep home and standby.
venues:
  - name: SIM
    kind: fix
    dialect: {mass_status: true, mass_cancel: true, resend: true}
    accounts:
      - {account: A1, addr: "192.0.2.1:7001", sender: A1, target: SIM, home: n1, standby: [n2, n3]}
      - {account: A2, addr: "192.0.2.1:7001", sender: A2, target: SIM, home: n2, standby: [n3, n1]}
feeds:
  - request: "192.0.2.1:7012"
    snapshot: "192.0.2.1:7013"
    line_per_node: true
    lines:
      - {name: n1, group: "192.0.2.1:7021"}
      - {name: n2, group: "192.0.2.2:7022"}
      - {name: n3, group: "192.0.2.3:7023"}
instruments:
  - {symbol: ACME, currency: USD, tick: 0.01, lot: 1, multiplier: 1}
strategies:                     # bars this short suit only the simulated exchange
  # With `process: true` (Linux), a strategy runs in its own process and cannot crash the node.
  - {name: sma-A1, use: sma, account: A1, bars: 200ms, params: {fast: 10, slow: 30, qty: 1}}
  - {name: sma-A2, use: sma, account: A2, bars: 200ms, params: {fast: 10, slow: 30, qty: 1}}
journal: {max_size: 4GiB}       # or a week of orders, if that is less
recording: {enabled: true}      # for `failshut strategy replay`; takes up to 10 GiB
orders:
  keep_stops: true              # a kill switch or a shutdown leaves stop-losses at the venue
risk:
  preset:                       # after the first start, change limits with `failshut limits set`
    name: standard              # derives all other limits from these amounts, for each account
    max_order_value: 25000
    max_position_value: 50000
    max_daily_loss: 1000
    short_sales: true
