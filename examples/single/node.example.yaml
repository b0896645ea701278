# A single node with a FIX venue and limits written out in full. `failshut init` writes a shorter file.
# First start its exchange with `failshut venue --config ../cluster/venue.example.yaml`.
# Run `failshut cluster init --config FILE` once, then `failshut run --config FILE`.
#
# `failshut config show FILE` prints the omitted defaults, and docs/reference/config.md describes every key.
# Paths are relative to this file, except the admin socket, which is relative to the data directory.
node:
  id: n1
  data: ./data/n1
  log: {level: warn, format: text}        # default; --verbose and --quiet override the level

cluster:
  name: local
  listen: 127.0.0.1:7101
  tls: {mode: none}                       # none | server | mutual; TLS is required unless the address is loopback
  peers:                                  # a single node is a cluster with one voter
    - {id: n1, addr: "127.0.0.1:7101", role: voter}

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
  pprof: false                            # true serves /debug/pprof to the admin role

journal:
  group: "10"                             # prefix of every order ID; change it if you delete the journal
  segment: 16MiB                          # size of each journal file (default 64MiB)
  floor: 64MiB                            # the gate closes below this much free disk space (default 1GiB)

orders:                                   # applies to every account
  mode: journal                           # journal syncs each order to disk before sending it; horizon reserves IDs instead
  quiet_after: 5s                         # request an order's status after this long without a report (default 30s)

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

instruments:
  - {symbol: ACME, venue: SIM, currency: USD, tick: "0.01", lot: "1", multiplier: "1", min_qty: "1", max_qty: "1000"}
  - {symbol: BOLT, venue: SIM, currency: USD, tick: "0.01", lot: "1", multiplier: "1", min_qty: "1", max_qty: "1000"}

risk:
  reopen: auto                            # how trading resumes after a leader change (auto | operator)
  first_open: auto                        # for demos and tests; by default, a new cluster waits for an operator

  controls:                               # pre-trade settings that cannot change at run time
    entitlements:                         # trading permissions; traders are the token names that may submit manual orders
      - {account: A1, strategies: [cross1], traders: [ann], venues: [SIM], instruments: [ACME, BOLT]}
    restricted: []                        # symbols that must not be traded; required even if empty
    phases:                               # order types allowed in each trading phase; an omitted phase allows none
      continuous: [limit, market, stop]
      auction: [limit]
    price: {reference: mid, max_age: 3s}  # price that orders are checked against (mid | last)
    market_orders: collar                 # collar converts them to limit orders at the price collar; deny rejects them
    collar_window: 60s                    # the collar also applies to the reference price at the start of this window
    duplicate_window: 1s                  # window in which identical orders are counted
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

venues:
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

watchdog:
  disk:
    no_grants: 64MiB                      # below this much free space, request no more risk capacity (default 1GiB)
    no_grants_bps: 0                      # the same threshold in basis points of the file system's size (default 500)
    shut: 32MiB                           # the gate closes below this much free space (default 128MiB)
