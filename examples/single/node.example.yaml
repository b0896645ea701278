# A single node. First start its exchange with `failshut venue --config ../cluster/venue.example.yaml`.
# Run `failshut cluster init --config FILE` once, then `failshut run --config FILE`.
#
# Keys whose comment mentions a default are optional. docs/reference/config.md describes every key.
# Paths are relative to this file, except the admin socket, which is relative to the data directory.
node:
  id: n1
  data: ./data/n1
  seed: 0                                 # default; seeds jitter and strategies. With 0, a seed is chosen at startup
  log: {level: warn, format: text}        # default; --verbose and --quiet override the level

cluster:
  name: local
  listen: 127.0.0.1:7101
  tls: {mode: none}                       # none | server | mutual; TLS is required unless the address is loopback
  peers:                                  # a single node is a cluster with one voter
    - {id: n1, addr: "127.0.0.1:7101", role: voter}
  raft:                                   # all values are the defaults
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
  tls: {mode: none}                       # none | server | mutual; TLS is required unless the address is loopback
  anonymous: viewer                       # role of loopback clients without a token (none | viewer)
  uids:                                   # users of the Unix socket; "self" is the user running the node
    - {uid: self, roles: [viewer, trader, risk, admin], person: ann}   # counts as ann in four-eyes approval
  tokens:                                 # SHA-256 digests, from: printf %s "$TOKEN" | sha256sum
    - name: ann                           # the token is "example-ann-not-for-production"
      roles: [viewer, trader, risk]
      sha256: "936093b5b26c03d725dc87d98a15ab7fd87053222ebe2b2349aca52d537d90f7"
    - name: bob                           # second approver; the token is "example-bob-not-for-production"
      roles: [viewer, trader, risk, admin]
      sha256: "14e1e8bdc2f1aff6828ff46b193a3c84575cc5993ec48587ed3fae120bdf6a96"
  pprof: false                            # default; true serves /debug/pprof to the admin role

journal:
  group: "10"                             # prefix of every order ID; change it if you delete the journal
  segment: 16MiB                          # size of each journal file (default 64MiB)
  floor: 64MiB                            # the gate closes below this much free disk space (default 1GiB)
  keep: 168h                              # default; how long old segments are kept for audit
  queue: 16384                            # default; maximum number of records waiting to be written
  batch: {records: 4096, bytes: 1MiB}     # default; the most that is written per disk sync

orders:                                   # applies to every account
  mode: journal                           # journal syncs each order to disk before sending it; horizon reserves IDs instead
  block: 1024                             # default; order IDs reserved at a time in horizon mode
  ttl: 1s                                 # default; an order still unsent after this long is dropped
  answer_after: 2s                        # default; an order becomes UNKNOWN if the venue takes longer to answer
  quiet_after: 5s                         # request an order's status after this long without a report (default 30s)
  absent_needed: 2                        # default; "unknown order" replies needed to conclude that the venue lacks an order
  absent_spacing: 2s                      # default; minimum time between those replies
  ask_again: {base: 1s, cap: 30s}         # default; backoff between order status requests
  block_unknown: instrument               # default; what an UNKNOWN order blocks (instrument | account | none)
  write_stuck: 250ms                      # default; the connection is closed if a write takes longer
  position_check: 30s                     # default; how often positions are compared with the venue's
  retain_ids: 168h                        # default; how long finished orders are remembered

feeds:
  - name: sim
    venue: SIM
    format: moldudp64-itch50
    lines:                                # redundant A/B lines; the first copy of each message is used
      - {name: a, group: "239.0.0.1:7011", interface: lo}
      - {name: b, group: "239.0.0.2:7021", interface: lo}
    request: 127.0.0.1:7012               # MoldUDP64 retransmission server
    snapshot: 127.0.0.1:7013              # SoupBinTCP snapshot server
    heartbeat: 1s
    staleness: {heartbeats: 3}            # default; order books are stale after this many missed heartbeats
    hold: {datagrams: 64, for: 20ms}      # default; how long to wait for the other line to fill a gap
    recovery: {requests: 8, retry: 100ms, tries: 5, give_up: 1s, ring: 65536, ring_bytes: 64MiB}   # default
    snapshots: {per_second: 1, burst: 10} # default; rate limit for snapshot requests
    quarantine: {recoveries: 5, within: 60s, retry_after: 5m, retries: 3}                          # default

instruments:
  - {symbol: ACME, venue: SIM, currency: USD, tick: "0.01", lot: "1", multiplier: "1", min_qty: "1", max_qty: "1000"}
  - {symbol: BOLT, venue: SIM, currency: USD, tick: "0.01", lot: "1", multiplier: "1", min_qty: "1", max_qty: "1000"}

risk:
  permission: {ttl: 500ms, renew: 100ms, cancel_after: 5s}        # default; timing of the node's trading lease
  opening: {collect: 300ms, orphan_after: 3s, adopt_after: 5s, stuck_after: 10s}                   # default
  reopen: auto                            # how trading resumes after a leader change (auto | operator)
  first_open: auto                        # for demos and tests; by default, a new cluster waits for an operator
  escrow: {urgent: 5ms, ask_min_bps: 100, ask_max_bps: 2500, return_after: 5s}   # default
  near_limit: {queue: 64, wait: 50ms}              # default; queue of orders waiting for a share of a firm-wide limit
  trip: {resend: 100ms}                   # default; retry interval for sending a kill switch trip to other nodes

  controls:                               # pre-trade settings that cannot change at run time
    entitlements:                         # trading permissions; traders are the token names that may submit manual orders
      - {account: A1, strategies: [cross1], traders: [ann], venues: [SIM], instruments: [ACME, BOLT]}
    restricted: []                        # symbols that must not be traded; required even if empty
    phases:                               # order types allowed in each trading phase; an omitted phase allows none
      continuous: [limit, market]
      auction: [limit]
    price: {reference: mid, max_age: 3s}  # price that orders are checked against (mid | last)
    market_orders: collar                 # collar converts them to limit orders at the price collar; deny rejects them
    collar_window: 60s                    # the collar also applies to the reference price at the start of this window
    duplicate_window: 1s                  # window in which identical orders are counted
    self_trade: cancel_new                # default; what to cancel on a self-match (cancel_new | cancel_old | cancel_both)
    rate_scopes: [account, strategy, venue]
    order_to_trade_window: 5m
    repeat_window: 10s                    # window in which repeated executions and rejects are counted
    concentration_from: "10000"           # the concentration limit applies only above this gross exposure
    short_sale:
      marking: true                       # false rejects all short sales
      locates:
        - {account: A1, symbol: ACME, qty: "1000"}
        - {account: A1, symbol: BOLT, qty: "1000"}
    loss: {day_starts: "00:00", zone: UTC}
    break: {close_after: 5s}              # close the account's gate if its drop copy disagrees for this long
    observe: []                           # must be empty; controls cannot run in observe-only mode

  limits:                                 # initial limits; change them later with `failshut limits set`
    - scope: "*/*/*"                      # the whole firm; a scope is account/strategy/instrument
      max_long_notional: "50000"
      max_short_notional: "50000"
      max_gross: "80000"
    - scope: "+/*/*"                      # each account; + means each separately and * means the total
      max_long_notional: "20000"
      max_short_notional: "20000"
      max_gross: "30000"
      max_open_orders: "50"
      max_live_notional: "20000"
      credit: "40000"
      submit_rate: "50"                   # new orders per second; cancels do not count
      submit_burst: "100"
      modify_rate: "50"
      modify_burst: "100"
      max_order_to_trade: "2000"          # order messages per trade
      max_repeat_executions: "100"
      max_repeat_rejects: "20"
      max_unknown_orders: "0"
      daily_loss_reduce: "500"
      daily_loss_close: "1000"
      drawdown_reduce: "500"
      drawdown_close: "1000"
    - scope: "+/+/*"                      # each strategy
      max_long_notional: "10000"
      max_short_notional: "10000"
      max_gross: "15000"
    - scope: "+/+/+"                      # each strategy in each instrument
      max_long_qty: "100"
      max_short_qty: "100"
      max_order_qty: "20"                 # larger orders are always rejected
      soft_order_qty: "10"                # larger orders need explicit confirmation
      max_order_notional: "2500"
      collar_bps: "200"
      collar_ticks: "500"                 # an order's price must be within both collars
      max_duplicates: "5"
    - scope: "+/*/+"                      # each account in each instrument
      max_long_qty: "150"
      max_short_qty: "150"
    - scope: "*/*/+"                      # the whole firm in each instrument
      max_long_qty: "250"
      max_short_qty: "250"
      max_concentration_bps: "9000"
    - scope: "A1/cross1/ACME"             # a named scope overrides + for the limits that it sets
      max_long_qty: "60"
      max_short_qty: "60"

venues:                                   # a node supports one venue
  - name: SIM
    kind: fix                             # fix connects over TCP; sim uses the in-process exchange of `run --venue FILE`
    live: false                           # true causes a warning if the venue is simulated; false does not prevent trading
    dialect: {version: FIX.4.4, mass_status: true, mass_cancel: true, resend: true, exec_key: account}
    accounts:
      - {account: A1, addr: "127.0.0.1:7001", sender: A1, target: SIM, home: n1}
    session:                              # applies to every account above
      heartbeat: 1s
      logon_timeout: 5s
      connect: {base: 250ms, cap: 30s, spread: 1s}                # reconnection backoff
      cancel_on_disconnect: true          # the venue is expected to do this; the node still verifies each order
      # Optional keys are username, password (file:PATH or env:NAME), tls and reset.
    rate: {orders: 50, cancels: 50, questions: 10, reserve_bps: 2000}   # per second; 20% of the order rate is kept for cancels

strategies:                               # `use` names a strategy compiled into the binary
  - {name: cross1, use: cross, account: A1, feeds: [sim], instruments: [ACME], params: {fast: 5, slow: 20, qty: "1"}}

telemetry:
  metrics: {enabled: true}                # default; serves /metrics on the admin API

supervision:                              # all values are the defaults
  budget: {restarts: 20, within: 10s}     # restart limit for the whole supervision tree
  root: {intensity: 3, period: 60s}
  groups:                                 # each supervisor allows `intensity` restarts per `period`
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
  journal: {size: 16MiB, files: 4}        # log of supervisor decisions, read by `failshut tree replay`
  recorder: 64                            # recent messages recorded per actor for crash reports; 0 disables recording

watchdog:
  disk:
    slow: 400ms                           # default; a write pending this long restricts the node to cancels
    dead: 2s                              # default; a write pending this long closes the gate, and may stop the node
    no_grants: 64MiB                      # below this much free space, request no more risk capacity (default 1GiB)
    no_grants_bps: 0                      # the same threshold in basis points of the file system's size (default 500)
    no_grants_bps_from: 20GiB             # default; smallest file system to which the previous key applies
    shut: 32MiB                           # the gate closes below this much free space (default 128MiB)
    ballast: 16MiB                        # default; space reserved for recording a kill switch trip on a full disk
  clock: {step: 50ms}                     # default; a larger clock jump blocks new orders until the lease is renewed
