node:
  id: n1
  data: ./data/n1
  seed: 0
  log: {level: warn, format: text}
cluster:
  name: local
  listen: 127.0.0.1:7101
  tls: {mode: none}
  peers:
    - {id: n1, addr: "127.0.0.1:7101", role: voter}
    - {id: n2, addr: "127.0.0.1:7102", role: voter}
    - {id: n3, addr: "127.0.0.1:7103", role: voter}
  raft:
    heartbeat: 200ms
    election: 200ms
    lease: 100ms
    commit: 5ms
    snapshot_interval: 60s
    snapshot_entries: 20000
    trailing: 20000
    snapshots_kept: 3
admin:
  socket: {path: admin.sock, mode: "0600"}
  listen: 127.0.0.1:7201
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
journal:
  group: "10"
  segment: 16MiB
  floor: 64MiB
  keep: 168h
  queue: 16384
  batch: {records: 4096, bytes: 1MiB}
orders:
  mode: journal
  block: 1024
  ttl: 1s
  answer_after: 2s
  quiet_after: 5s
  absent_needed: 2
  absent_spacing: 2s
  ask_again: {base: 100ms, cap: 30s}
  block_unknown: instrument
  write_stuck: 250ms
  position_check: 30s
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
    staleness: {heartbeats: 3}
    hold: {datagrams: 64, for: 20ms}
    recovery: {requests: 8, retry: 100ms, tries: 5, give_up: 1s, ring: 65536, ring_bytes: 64MiB}
    snapshots: {per_second: 1, burst: 10}
    quarantine: {recoveries: 5, within: 60s, retry_after: 5m, retries: 3}
instruments:
  - {symbol: ACME, venue: SIM, currency: USD, tick: "0.01", lot: "1", multiplier: "1", min_qty: "1", max_qty: "1000"}
  - {symbol: BOLT, venue: SIM, currency: USD, tick: "0.01", lot: "1", multiplier: "1", min_qty: "1", max_qty: "1000"}
risk:
  permission: {ttl: 500ms, renew: 100ms, cancel_after: 5s}
  opening: {collect: 300ms, orphan_after: 3s, adopt_after: 5s, stuck_after: 10s}
  reopen: auto
  first_open: auto
  escrow: {urgent: 5ms, ask_min_bps: 100, ask_max_bps: 2500, return_after: 5s}
  near_limit: {queue: 64, wait: 250ms}
  trip: {resend: 100ms}
  controls:
    entitlements:
      - {account: A1, strategies: [cross1], traders: [ann], venues: [SIM], instruments: [ACME, BOLT]}
      - {account: A2, strategies: [quoter2], traders: [], venues: [SIM], instruments: [ACME, BOLT]}
      - {account: A3, strategies: [cross3], traders: [], venues: [SIM], instruments: [ACME, BOLT]}
    restricted: []
    phases:
      continuous: [limit, market, stop]
      auction: [limit]
    price: {reference: mid, max_age: 3s}
    market_orders: collar
    collar_window: 60s
    duplicate_window: 1s
    self_trade: cancel_new
    rate_scopes: [account, strategy, venue]
    order_to_trade_window: 5m
    repeat_window: 10s
    concentration_from: "10000"
    short_sale:
      marking: true
      locates:
        - {account: A1, symbol: ACME, qty: "1000"}
        - {account: A1, symbol: BOLT, qty: "1000"}
        - {account: A2, symbol: ACME, qty: "1000"}
        - {account: A2, symbol: BOLT, qty: "1000"}
        - {account: A3, symbol: ACME, qty: "1000"}
        - {account: A3, symbol: BOLT, qty: "1000"}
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
      submit_rate: "50"
      submit_burst: "100"
      modify_rate: "50"
      modify_burst: "100"
      max_order_to_trade: "2000"
      max_repeat_executions: "100"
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
      max_duplicates: "5"
    - scope: "+/*/+"
      max_long_qty: "150"
      max_short_qty: "150"
    - scope: "*/*/+"
      max_long_qty: "250"
      max_short_qty: "250"
      max_concentration_bps: "9000"
    - scope: "A1/cross1/ACME"
      max_long_qty: "60"
      max_short_qty: "60"
venues:
  - name: SIM
    kind: fix
    live: false
    dialect: {version: FIX.4.4, mass_status: true, mass_cancel: true, resend: true, exec_key: account}
    accounts:
      - {account: A1, addr: "127.0.0.1:7001", sender: A1, target: SIM, home: n1, standby: [n2]}
      - {account: A2, addr: "127.0.0.1:7001", sender: A2, target: SIM, home: n2, standby: [n3]}
      - {account: A3, addr: "127.0.0.1:7001", sender: A3, target: SIM, home: n3, standby: [n1]}
    session:
      heartbeat: 1s
      logon_timeout: 5s
      connect: {base: 250ms, cap: 30s, spread: 100ms}
      cancel_on_disconnect: true
    rate: {orders: 50, cancels: 50, questions: 10, reserve_bps: 2000}
strategies:
  - {name: cross1, use: cross, account: A1, feeds: [sim], instruments: [ACME], params: {fast: 5, slow: 20, qty: "1"}}
  - {name: quoter2, use: quoter, account: A2, feeds: [sim], instruments: [ACME, BOLT], params: {half_spread_ticks: 3, qty: "2", max_position: "20", refresh: 500ms}}
  - {name: cross3, use: cross, account: A3, feeds: [sim], instruments: [BOLT], params: {fast: 8, slow: 30, qty: "1"}}
telemetry:
  metrics: {enabled: true}
  traces: {sample_bps: 100, slow: 10ms}
supervision:
  root: {intensity: 3, period: 60s}
  groups:
    venues: {intensity: 10, period: 60s}
    account: {intensity: 5, period: 60s, backoff: {base: 100ms, cap: 10s, reset: 60s}}
    feeds: {intensity: 10, period: 60s}
    channel: {intensity: 5, period: 60s, backoff: {base: 100ms, cap: 10s, reset: 60s}}
    strategies: {intensity: 10, period: 60s}
    strategy: {intensity: 3, period: 60s, backoff: {base: 1s, cap: 60s, reset: 5m}}
    risk: {intensity: 3, period: 60s, backoff: {base: 100ms, cap: 2s, reset: 60s}}
  watchdogs: {control: 5s, risk: 1s, session: 2s, orders: 1s, reconciler: 5s, feed: 1s, strategy: 1s}
  shutdown: {control: 2s, journal: 5s, cluster: 5s, risk: 2s, session: 2s, orders: 2s, reconciler: 2s, feed: 1s, strategy: 1s}
  phases: {trip: 1s, confirm: 5s}
  journal: {size: 16MiB, files: 4}
  recorder: 64
watchdog:
  disk:
    slow: 400ms
    dead: 2s
    no_grants: 64MiB
    no_grants_bps: 0
    no_grants_bps_from: 20GiB
    shut: 32MiB
    ballast: 16MiB
  clock: {step: 50ms}
