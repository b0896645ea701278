node:
  id: n1
  data: ./data/n1
  log: {level: warn, format: text}
cluster:
  name: local
  listen: 127.0.0.1:7101
  tls: {mode: none}
  raft: {snapshot_interval: 5s, snapshot_entries: 20}
  peers:
    - {id: n1, addr: "127.0.0.1:7101", role: voter}
admin:
  socket: {path: admin.sock, mode: "0600"}
  listen: 127.0.0.1:0
  tls: {mode: none}
  anonymous: viewer
  uids:
    - {uid: self, roles: [viewer, trader, risk, admin], person: ann}
  tokens:
    - name: ann
      roles: [viewer, trader, risk]
      sha256: "936093b5b26c03d725dc87d98a15ab7fd87053222ebe2b2349aca52d537d90f7"
    - name: bob
      roles: [viewer, trader, risk, admin]
      sha256: "14e1e8bdc2f1aff6828ff46b193a3c84575cc5993ec48587ed3fae120bdf6a96"
  pprof: false
  count_as_creator: true
journal:
  group: "10"
  segment: 64KiB
  floor: 64MiB
  keep: 1s
orders:
  mode: journal
  quiet_after: 2m
  answer_after: 1m
  ttl: 1m
  write_stuck: 10s
  retain_ids: 168h
feeds:
  - name: sim
    venue: SIM
    format: moldudp64-itch50
    lines:
      - {name: a, group: "239.0.0.1:7011", interface: lo}
      - {name: b, group: "239.0.0.2:7021", interface: lo}
    request: 127.0.0.1:7012
    snapshot: 127.0.0.1:7013
    heartbeat: 1s
instruments:
  - {symbol: ACME, venue: SIM, currency: USD, tick: "0.01", lot: "1", multiplier: "1", min_qty: "1", max_qty: "1000"}
  - {symbol: BOLT, venue: SIM, currency: USD, tick: "0.01", lot: "1", multiplier: "1", min_qty: "1", max_qty: "1000"}
  - {symbol: CORE, venue: SIM, currency: USD, tick: "0.01", lot: "1", multiplier: "1", min_qty: "1", max_qty: "1000"}
risk:
  reopen: auto
  permission: {ttl: 1m, renew: 100ms, cancel_after: 1m}
  opening: {collect: 3m, orphan_after: 3m, adopt_after: 5m, stuck_after: 10m}
  first_open: auto
  controls:
    entitlements:
      - {account: A1, strategies: [cross1, keeper1, keeper2, saver2], traders: [ann], venues: [SIM], instruments: [ACME, BOLT, CORE]}
    restricted: []
    phases:
      continuous: [limit, market, stop]
      auction: [limit]
    price: {reference: mid, max_age: 1m}
    market_orders: collar
    collar_window: 60s
    duplicate_window: 1s
    rate_scopes: [account, strategy, venue]
    order_to_trade_window: 5m
    repeat_window: 10s
    concentration_from: "10000"
    short_sale:
      marking: true
      locates:
        - {account: A1, symbol: ACME, qty: "1000"}
        - {account: A1, symbol: BOLT, qty: "1000"}
        - {account: A1, symbol: CORE, qty: "1000"}
    loss: {day_starts: "00:00", zone: UTC}
    break: {close_after: 5s}
    observe: []
  limits:
    - scope: "*/*/*"
      max_long_notional: "50000"
      max_short_notional: "50000"
      max_gross: "80000"
    - scope: "+/*/*"
      max_long_notional: "20000"
      max_short_notional: "20000"
      max_gross: "30000"
      max_open_orders: "50"
      max_live_notional: "20000"
      credit: "40000"
      submit_rate: "100000"
      submit_burst: "100"
      modify_rate: "50"
      modify_burst: "100"
      max_order_to_trade: "100000"
      max_repeat_executions: "100000"
      max_repeat_rejects: "20"
      max_unknown_orders: "0"
      daily_loss_reduce: "500"
      daily_loss_close: "1000"
      drawdown_reduce: "500"
      drawdown_close: "1000"
    - scope: "+/+/*"
      max_long_notional: "10000"
      max_short_notional: "10000"
      max_gross: "15000"
    - scope: "+/+/+"
      max_long_qty: "100"
      max_short_qty: "100"
      max_order_qty: "20"
      soft_order_qty: "10"
      max_order_notional: "2500"
      collar_bps: "200"
      collar_ticks: "500"
      max_duplicates: "100000"
    - scope: "+/*/+"
      max_long_qty: "150"
      max_short_qty: "150"
    - scope: "*/*/+"
      max_long_qty: "250"
      max_short_qty: "250"
      max_concentration_bps: "9000"
    - scope: "A1/*/ACME"
      max_long_qty: "60"
      max_short_qty: "60"
venues:
  - name: SIM
    kind: fix
    live: false
    dialect: {version: FIX.4.4, mass_status: true, mass_cancel: true, resend: true, exec_key: account}
    accounts:
      - {account: A1, addr: "127.0.0.1:7001", sender: A1, target: SIM, home: n1}
    session:
      heartbeat: 30s
      logon_timeout: 5s
      connect: {base: 250ms, cap: 30s, spread: 1s}
      cancel_on_disconnect: false
    rate: {orders: 500, cancels: 50, questions: 10, reserve_bps: 2000}
strategies:
  - {name: cross1, use: cross, account: A1, feeds: [sim], instruments: [ACME], params: {fast: 1, slow: 2, qty: "1"}}
  - {name: keeper1, use: versioned, account: A1, feeds: [sim], instruments: [BOLT], params: {stop_loss: 30, take_profit: 50}}
  - {name: keeper2, use: versioned, account: A1, feeds: [sim], instruments: [ACME], params: {orders: 1}}
  - {name: saver2, renamed_from: saver1, use: saver, account: A1, feeds: [sim], instruments: [CORE], bars: 500ms}
telemetry:
  metrics: {enabled: true}
watchdog:
  disk:
    no_grants: 64MiB
    no_grants_bps: 0
    shut: 32MiB
    ballast: 4KiB
    slow: 1m
    dead: 2m
  clock: {step: 1m}
supervision:
  journal: {size: 64KiB, files: 4}
