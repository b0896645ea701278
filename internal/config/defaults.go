package config

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/config/registry"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues"
)

// DefaultNode returns a Node with the defaults of optional keys. Required keys are left zero.
func DefaultNode() Node {
	return Node{
		Node:        Self{Dispatch: "shared"},
		Cluster:     Cluster{Raft: defaultRaft()},
		Admin:       Admin{CountAsCreator: true},
		Journal:     defaultJournal(),
		Orders:      defaultOrders(),
		Risk:        defaultRisk(),
		Signals:     Signals{Queue: 1024, Timeout: time.Second},
		Recording:   Recording{MaxSize: 10 * GiB},
		Telemetry:   DefaultTelemetry(),
		Supervision: defaultSupervision(),
		Watchdog: Watchdog{
			Disk: DiskWatch{
				Slow: 400 * time.Millisecond, Dead: 2 * time.Second,
				NoGrants: GiB, NoGrantsBps: 500, NoGrantsBpsFrom: 20 * GiB, Shut: 128 * MiB, Ballast: 16 * MiB,
			},
			Clock: ClockWatch{Step: 50 * time.Millisecond},
		},
	}
}

func defaultJournal() Journal {
	return Journal{
		Segment: 64 * MiB, Floor: GiB, Keep: 168 * time.Hour, Queue: 16384,
		Batch: Batch{Records: 4096, Bytes: MiB},
	}
}

// DefaultTelemetry returns the settings of a node file without a telemetry section.
func DefaultTelemetry() Telemetry {
	return Telemetry{Metrics: Metrics{Enabled: true, Exemplars: true}, Traces: Traces{SampleBps: 100, Slow: 10 * time.Millisecond}}
}

// A fallback lets a node file omit a key that has no opt tag. Fallbacks are applied after decoding,
// because most depend on other keys.
type fallback struct {
	when    *condition // nil means always
	yaml    string     // the value, if it is constant
	derived string     // otherwise, a description of the value that deriveOmitted or the preset sets
}

// A condition decides whether a key may be omitted. item is the index of the venue, feed, instrument
// or strategy that the key belongs to.
type condition struct {
	required string // completes "required ..."
	holds    func(d *decoder, n *Node, item int) bool
}

var (
	singleNode = &condition{"with cluster.peers", func(d *decoder, _ *Node, _ int) bool { return !d.given("cluster.peers") }}
	withPreset = &condition{"without risk.preset", func(d *decoder, _ *Node, _ int) bool { return d.given("risk.preset") }}
	oneVenue   = &condition{"with several venues", func(_ *decoder, n *Node, _ int) bool { return len(n.Venues) <= 1 }}
	oneAccount = &condition{"with several accounts at a venue", func(_ *decoder, n *Node, i int) bool {
		return n.Strategies[i].Accounts != nil || oneAccountEach(n)
	}}
	simulated = &condition{"with a FIX venue or an adapter", func(_ *decoder, n *Node, _ int) bool { return n.simulated() }}
	notFIX    = &condition{"with a FIX venue", func(_ *decoder, n *Node, i int) bool { return n.Venues[i].Kind != registry.FIX }}
	// An account is not named after its place in the list, because its journal would then change
	// hands if the venues were reordered.
	soleNotFIX = &condition{"with a FIX venue or several venues", func(_ *decoder, n *Node, i int) bool {
		return len(n.Venues) == 1 && n.Venues[i].Kind != registry.FIX
	}}
	simulatedVenue = &condition{"with a real venue", func(_ *decoder, n *Node, i int) bool { return n.Venues[i].simulated() }}
	noLines        = &condition{"for the ITCH feed of a real venue", func(_ *decoder, n *Node, i int) bool {
		v := n.venueNamed(n.Feeds[i].Venue)
		return !n.Feeds[i].Native() || v.simulated() || v.Kind == ""
	}}
	loadable = &condition{"without an adapter that lists instruments", func(_ *decoder, n *Node, i int) bool {
		return n.hasAdapter(n.Instruments[i].Venue)
	}}
)

// simulated reports whether no venue is real.
func (n *Node) simulated() bool {
	return !slices.ContainsFunc(n.Venues, func(v Venue) bool { return v.Kind != "" && !v.simulated() })
}

// fallbacks lists the keys that may be omitted. The first entry whose condition holds applies. A
// key that protects against loss has a fallback only with a preset.
var fallbacks = map[string][]fallback{
	"node.id": {{when: singleNode, yaml: "n1"}, {when: sharedFile, derived: "`--node`"}},

	"cluster":        {{yaml: "{}"}},
	"cluster.name":   {{when: singleNode, yaml: "local"}},
	"cluster.listen": {{when: singleNode, yaml: "127.0.0.1:7101"}, {when: sharedFile, derived: "the member's `addr`"}},
	"cluster.tls":    {{when: singleNode, yaml: "{mode: none}"}},
	"cluster.peers":  {{derived: "this node alone"}},

	"admin":             {{yaml: "{}"}},
	"admin.socket":      {{yaml: "{}"}},
	"admin.socket.path": {{yaml: "admin.sock"}},
	"admin.socket.mode": {{yaml: `"0600"`}},
	"admin.listen":      {{yaml: "127.0.0.1:0"}},
	"admin.tls":         {{yaml: "{mode: none}"}},
	"admin.anonymous":   {{yaml: "none"}},
	"admin.uids":        {{yaml: "[{uid: self, roles: [viewer, trader, risk, admin]}]"}},
	"admin.tokens":      {{yaml: "[]"}},

	"journal":       {{yaml: "{}"}},
	"journal.group": {{when: singleNode, yaml: `"10"`}, {when: sharedFile, derived: "the member's `group`"}},
	"orders":        {{yaml: "{}"}},
	"orders.mode":   {{yaml: "journal"}},

	"feeds":             {{when: simulated, derived: "one for each venue"}},
	"feeds[].name":      {{derived: "`main` for the first, otherwise `venue`"}},
	"feeds[].venue":     {{when: oneVenue, derived: "the venue"}},
	"feeds[].format":    {{yaml: "moldudp64-itch50"}},
	"feeds[].lines":     {{when: noLines, derived: "set by the exchange"}},
	"feeds[].request":   {{when: noLines, derived: "set by the exchange"}},
	"feeds[].heartbeat": {{yaml: "1s"}},

	"instruments[].venue":      {{when: oneVenue, derived: "the venue"}},
	"instruments[].currency":   {{when: loadable, derived: "loaded"}},
	"instruments[].tick":       {{when: loadable, derived: "loaded"}},
	"instruments[].lot":        {{when: loadable, derived: "loaded"}},
	"instruments[].multiplier": {{when: loadable, derived: "loaded"}},
	"instruments[].min_qty":    {{derived: "`lot`"}},
	"instruments[].max_qty":    {{derived: "one billion, in whole lots"}},

	"venues[].live": {{yaml: "false"}},
	"venues[].dialect": {
		{when: notFIX, yaml: "{mass_status: true, mass_cancel: true, resend: true}"},
		{yaml: "{}"},
	},
	"venues[].dialect.version":        {{yaml: "FIX.4.4"}},
	"venues[].dialect.mass_status":    {{yaml: "false"}},
	"venues[].dialect.mass_cancel":    {{yaml: "false"}},
	"venues[].dialect.resend":         {{yaml: "false"}},
	"venues[].dialect.exec_key":       {{yaml: "account"}},
	"venues[].dialect.cancel_orig":    {{yaml: "latest"}},
	"venues[].dialect.replace_filled": {{yaml: "false"}},

	"venues[].accounts":          {{when: soleNotFIX, yaml: "[{account: A1}]"}},
	"venues[].accounts[].addr":   {{when: notFIX, derived: "unused"}},
	"venues[].accounts[].sender": {{when: notFIX, derived: "`account`"}},
	"venues[].accounts[].target": {{when: notFIX, derived: "the venue's name"}},
	"venues[].accounts[].home":   {{when: singleNode, derived: "`node.id`"}},

	"venues[].session":                      {{yaml: "{}"}},
	"venues[].session.heartbeat":            {{yaml: "5s"}},
	"venues[].session.logon_timeout":        {{yaml: "5s"}},
	"venues[].session.connect":              {{yaml: "{base: 250ms, cap: 30s, spread: 1s}"}},
	"venues[].session.cancel_on_disconnect": {{when: simulatedVenue, yaml: "true"}, {yaml: "false"}},

	"strategies[].name":        {{derived: "`use`"}},
	"strategies[].account":     {{when: oneAccount, derived: "the account at each venue of its instruments"}},
	"strategies[].continuity":  {{yaml: "true"}},
	"strategies[].keep_state":  {{yaml: "true"}},
	"strategies[].feeds":       {{derived: "those that carry its instruments"}},
	"strategies[].instruments": {{derived: "all instruments"}},

	"venues[].rate": {{when: withPreset, derived: "that of the adapter, otherwise `{orders: 100, cancels: 100, questions: 10, reserve_bps: 2000}`"}},
	"risk.reopen":   {{when: withPreset, yaml: "auto"}},
	"risk.limits":   {{when: withPreset, derived: "derived"}},

	"risk.controls":                       {{when: withPreset, yaml: "{}"}},
	"risk.controls.entitlements":          {{when: withPreset, derived: "derived"}},
	"risk.controls.short_sale":            {{when: withPreset, derived: "derived"}},
	"risk.controls.restricted":            {{when: withPreset, yaml: "[]"}},
	"risk.controls.phases":                {{when: withPreset, yaml: "{continuous: [limit, market, stop]}"}},
	"risk.controls.price":                 {{when: withPreset, yaml: "{}"}},
	"risk.controls.price.reference":       {{when: withPreset, yaml: "mid"}},
	"risk.controls.price.max_age":         {{when: withPreset, yaml: "3s"}},
	"risk.controls.market_orders":         {{when: withPreset, yaml: "collar"}},
	"risk.controls.collar_window":         {{when: withPreset, yaml: "1m"}},
	"risk.controls.duplicate_window":      {{when: withPreset, yaml: "1s"}},
	"risk.controls.rate_scopes":           {{when: withPreset, yaml: "[account, strategy, venue]"}},
	"risk.controls.order_to_trade_window": {{when: withPreset, yaml: "5m"}},
	"risk.controls.repeat_window":         {{when: withPreset, yaml: "10s"}},
	"risk.controls.concentration_from":    {{when: withPreset, yaml: "0"}},
	"risk.controls.loss":                  {{when: withPreset, yaml: `{day_starts: "00:00", zone: UTC}`}},
	"risk.controls.break":                 {{when: withPreset, yaml: "{close_after: 5s}"}},
	"risk.controls.observe":               {{yaml: "[]"}},
}

// omittedKey is a key with a fallback that the file does not set.
type omittedKey struct {
	path  string
	at    position // of the mapping that lacks it
	value reflect.Value
	tag   reflect.StructTag
}

func fallbacksOf(kind Kind, path string) []fallback {
	if kind != KindNode {
		return nil
	}
	return fallbacks[listIndex.ReplaceAllString(path, "[]")]
}

// given reports whether the file sets the key at path.
func (d *decoder) given(path string) bool {
	_, ok := d.positions[path]
	return ok
}

// fillOmitted applies the fallback of each omitted key, or records that the key is required.
func (d *decoder) fillOmitted(n *Node) {
	for i := 0; i < len(d.omitted) && !d.gaveUp(); i++ { // a fallback for a section appends its keys
		k := d.omitted[i]
		choices := fallbacksOf(d.kind, k.path)
		at := slices.IndexFunc(choices, func(f fallback) bool { return f.when == nil || f.when.holds(d, n, itemOf(k.path)) })
		if at < 0 {
			section := parentOf(k.path)
			key := strings.TrimPrefix(k.path[len(section):], ".")
			d.add(k.at, k.path, fmt.Sprintf("key %q is missing in %s", key, orTop(section)), "it is required "+choices[0].when.required)
			continue
		}
		if choices[at].when == withPreset && choices[at].yaml != "{}" { // the keys of a section follow
			d.fromPreset = append(d.fromPreset, k.path)
		}
		if choices[at].yaml != "" {
			d.decodeFallback(k, choices[at].yaml)
		}
	}
	d.omitted = nil
	if !d.gaveUp() {
		d.selectMember(n)
		d.deriveOmitted(n)
		d.applyPreset(n)
	}
}

// itemOf returns the first list index in path, or 0 if there is none.
func itemOf(path string) int {
	i, _ := strconv.Atoi(strings.Trim(listIndex.FindString(path), "[]"))
	return i
}

// decodeFallback uses a decoder of its own, so that the value does not count as given.
func (d *decoder) decodeFallback(k omittedKey, yaml string) {
	sub := &decoder{kind: d.kind, positions: map[string]position{}}
	sub.value(sub.document([]byte("key: " + yaml)).Values[0].Value, k.value, k.tag, k.path)
	if len(sub.errs) > 0 {
		panic(fmt.Sprintf("config: the fallback of %s is invalid: %v", k.path, sub.errs))
	}
	for _, inner := range sub.omitted {
		inner.at = k.at
		d.omitted = append(d.omitted, inner)
	}
}

// anyQty stands for "no bound" where a quantity is required.
const anyQty = 1e9 * market.Unit

// deriveOmitted sets the omitted keys whose values come from other keys. Their zero values cannot be
// written in a file.
func (d *decoder) deriveOmitted(n *Node) {
	if !d.given("cluster.peers") {
		n.Cluster.Peers = []Peer{{ID: n.Node.ID, Addr: n.Cluster.Listen, Role: "voter"}}
	}
	var venue market.Venue
	for k, v := range n.Venues {
		venue = v.Name
		if !d.given(fmt.Sprintf("venues[%d].rate", k)) {
			n.Venues[k].Rate = v.defaultRate()
		}
		for i := range v.Accounts {
			a := &v.Accounts[i]
			a.Sender, a.Target, a.Home = cmp.Or(a.Sender, string(a.Account)), cmp.Or(a.Target, string(v.Name)), cmp.Or(a.Home, n.Node.ID)
		}
	}
	for i := range n.Feeds {
		n.Feeds[i].Venue = cmp.Or(n.Feeds[i].Venue, venue)
	}
	for i := range n.Instruments {
		l := &n.Instruments[i]
		if l.Venue = cmp.Or(l.Venue, venue); !l.Incomplete() {
			l.deriveSizes()
		}
	}
	d.deriveFeeds(n)
	symbols := n.symbolsAt("")
	for i := range n.Strategies {
		s := &n.Strategies[i]
		s.Name = cmp.Or(s.Name, s.Use)
		s.unlisted = s.Instruments == nil
		if s.unlisted && d.countItems(fmt.Sprintf("strategies[%d]", i), len(symbols)) {
			s.Instruments = Selectors(symbols)
		}
	}
	d.deriveRoutes(n)
}

// countItems adds derived list items to the file's total, and reports whether it is within maxItems.
func (d *decoder) countItems(path string, n int) bool {
	if d.items+n > maxItems {
		d.errorf(path, "found %d list items in the file with its defaults, want at most %d", d.items+n, maxItems)
	}
	d.items += n
	return !d.gaveUp()
}

func (n *Node) accounts() (out []market.Account) {
	for _, v := range n.Venues {
		for _, a := range v.Accounts {
			out = append(out, a.Account)
		}
	}
	return out
}

// symbolsAt returns the distinct symbols of a venue, or of all venues for an empty name.
func (n *Node) symbolsAt(venue market.Venue) []market.Symbol {
	out, seen := []market.Symbol{}, map[market.Symbol]bool{}
	for _, l := range n.Instruments {
		if (venue == "" || l.Venue == venue) && !seen[l.Symbol] {
			out, seen[l.Symbol] = append(out, l.Symbol), true
		}
	}
	return out
}

// presetRate is the default of venues[].rate at a venue whose adapter has none.
var presetRate = Rate{Orders: 100, Cancels: 100, Questions: 10, ReserveBps: 2000}

// defaultRate returns the venue's rate if the file omits it.
func (v Venue) defaultRate() Rate {
	if v.Driver == nil || v.Driver.Validate() != nil {
		return presetRate
	}
	r := v.Traits().Rate
	if r == (venues.Rate{}) {
		return presetRate
	}
	return Rate{Orders: r.Orders, Cancels: r.Cancels, Questions: r.Questions, ReserveBps: presetRate.ReserveBps}
}

// comparedRate returns the rate to compare with that of other nodes. An adapter's default counts as
// presetRate, which a node of an earlier release uses for the same file.
func (v Venue) comparedRate() Rate {
	if v.Rate == v.defaultRate() {
		return presetRate
	}
	return v.Rate
}
