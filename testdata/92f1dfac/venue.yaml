venue:
  name: SIM
  seed: 7
  control: 127.0.0.1:7091
  data: ./data/venue
  log: {level: warn, format: text}
fix:
  listen: 127.0.0.1:7001
  sender: SIM
  heartbeat: {min: 1s, max: 60s}
  logon_timeout: 5s
  resend: true
sessions:
  - target: A1
    account: A1
    cancel_on_disconnect: off
    grace: 0s
    takeover: true
    reset: takeover
  - {target: A2, account: A2, cancel_on_disconnect: off, grace: 0s, takeover: true, reset: takeover}
  - {target: A3, account: A3, cancel_on_disconnect: off, grace: 500ms, takeover: true, reset: takeover}
orders:
  dedupe: none
  self_trade: cancel_new
  mass_status: true
  mass_cancel: true
  types: [limit, market, stop]
  tifs: [day, gtc, ioc, fok, post_only]
  max_open_per_account: 100000
phases:
  - {after: 0s, phase: continuous}
instruments:
  - {symbol: ACME, currency: USD, tick: "0.01", lot: "1", multiplier: "1", min_qty: "1", max_qty: "1000", reference: "100.00"}
  - {symbol: BOLT, currency: USD, tick: "0.01", lot: "1", multiplier: "1", min_qty: "1", max_qty: "1000", reference: "40.00"}
  - {symbol: CORE, currency: USD, tick: "0.01", lot: "1", multiplier: "1", min_qty: "1", max_qty: "1000", reference: "40.00"}
feed:
  session: auto
  lines:
    - {name: a, group: "239.0.0.1:7011", interface: lo}
    - {name: b, group: "239.0.0.2:7021", interface: lo}
  heartbeat: 1s
  packet: 1400
  flush: 1ms
  request: {listen: "127.0.0.1:7012", messages: 1000000, per_client: 100, burst: 200}
  snapshot: {listen: "127.0.0.1:7013", per_client: 1, burst: 5}
flow:
  rate: 30
  levels: 5
  qty: {min: "1", max: "50"}
  spread_ticks: 2
  drift_bps_per_minute: 10
  trade_share_bps: 3000
  participants: 8
ledger:
  file: ./data/venue/ledger.jsonl
  sync: false
faults:
  - {id: a3-slow-ack, kind: late_ack, on: {session: A3, msg: D}, when: {p: "0.01"}, with: {delay: 50ms}}
  - {id: a3-twice, kind: dup_exec, on: {session: A3, msg: "8"}, when: {every: 500}, with: {}}
