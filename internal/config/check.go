package config

import (
	"encoding/hex"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/failshut/failshut/market"
)

// errorf records an error at the position of the value of path.
func (d *decoder) errorf(path, format string, args ...any) {
	d.add(d.at(path), path, fmt.Sprintf(format, args...), "")
}

// checkRef records an error, with a spelling suggestion, if the name used at path is not in known.
func (d *decoder) checkRef(path, what, name string, known []string) {
	if name == "" || d.gaveUp() || slices.Contains(known, name) {
		return
	}
	suggestion := ""
	if near := nearest(name, known); near != "" {
		suggestion = fmt.Sprintf("did you mean %q?", near)
	}
	message := fmt.Sprintf("unknown %s %q", what, name)
	if want, listed := listedRefs[what]; listed && len(known) > 0 && len(known) <= maxListedRefs {
		message += want + strings.Join(known, ", ")
	}
	d.add(d.at(path), path, message, suggestion)
}

// listedRefs holds the kinds of name for which an error lists the known ones, if they are few.
var listedRefs = map[string]string{"node": ", want one of cluster.peers: ", "strategy": ", want one of "}

const maxListedRefs = 32

// distinct records an error for each list item that has the same name as an earlier item.
func distinct[T any](d *decoder, list []T, path, key string, name func(T) string) {
	first := map[string]int{}
	for i, x := range list {
		n := name(x)
		if n == "" {
			continue
		}
		if j, dup := first[n]; dup {
			d.errorf(fmt.Sprintf("%s[%d]%s", path, i, key), "%s[%d]%s is %q, a duplicate of %s[%d]%s", path, i, key, n, path, j, key)
			continue
		}
		first[n] = i
	}
}

func namesOf[T any](list []T, name func(T) string) []string {
	out := make([]string, 0, len(list))
	for _, x := range list {
		out = append(out, name(x))
	}
	return out
}

// declared holds the names that a node file defines, against which references are checked.
type declared struct {
	nodes, venues, accounts, feeds, symbols, strategies []string

	instruments []string // each SYMBOL and SYMBOL@VENUE
}

func (d *decoder) checkNode(f *File, strategies Strategies) {
	n := f.Node
	known := declared{
		nodes:      namesOf(n.Cluster.Peers, func(p Peer) string { return p.ID }),
		venues:     namesOf(n.Venues, func(v Venue) string { return string(v.Name) }),
		feeds:      namesOf(n.Feeds, func(x Feed) string { return x.Name }),
		symbols:    namesOf(n.Instruments, func(l Listing) string { return string(l.Symbol) }),
		strategies: namesOf(n.Strategies, func(s Strategy) string { return s.Name }),
	}
	known.instruments = append(namesOf(n.Instruments, Listing.name), known.symbols...)
	for _, v := range n.Venues {
		known.accounts = append(known.accounts, namesOf(v.Accounts, func(a Account) string { return string(a.Account) })...)
	}
	d.applyReplacements(n, known)
	d.checkCluster(n, known)
	d.checkSignals(n, known)
	d.checkProtoactor(n)
	d.checkNotify(n.Notify)
	d.checkAdmin(n.Admin)
	d.checkJournal(n.Journal)
	d.checkFeeds(n, known)
	d.checkInstruments(n, known)
	d.checkVenues(n, known)
	d.checkRisk(n, known)
	// Limits are checked for each entitled pair, which is too slow to do for a large file with errors.
	if len(d.errs) == 0 || entitledPairs(n) <= 1000 {
		d.checkLimits(f)
	}
	d.checkStrategies(n, known, strategies)
	d.checkRenames(n, known)
	d.checkIgnoredKeys(n)
	d.checkFeedRoutes(n)
	d.checkWatchdog(n.Watchdog)
	d.checkTraces(n.Telemetry.Traces)
	d.checkBackoffs(n)
	d.sizeBudget(n)
	if n.Risk.FirstOpen == "auto" && !n.simulated() {
		const key = "risk.first_open"
		d.warn(d.at(key), key, key+" is auto: a new cluster starts trading without operator approval", "")
	}
}

var collectorURL = regexp.MustCompile(`^(https?://)?([\w.-]+|\[[[:xdigit:]:.]+\])(:\d+)?(/[^\s?]*)?$`)

func (d *decoder) checkTraces(t Traces) {
	const key = "telemetry.traces.endpoint"
	if t.Endpoint != "" && t.Exporter != "none" && !collectorURL.MatchString(t.Endpoint) {
		d.warn(d.at(key), key, key+" is not an HTTP URL without user and query, so traces are not exported", "use the form http://collector:4318")
	}
}

// entitledPairs counts combinations of a strategy or trader with a listed instrument, as an upper bound.
func entitledPairs(n *Node) (pairs int) {
	for _, e := range n.Risk.Controls.Entitlements {
		pairs += (1 + len(e.Strategies) + len(e.Traders)) * max(1, len(n.Instruments))
	}
	return pairs
}

// checkAddress validates an IP:PORT address. Callers set loopbackOnly for connections without TLS.
func (d *decoder) checkAddress(path, addr string, loopbackOnly bool) {
	if addr == "" {
		return
	}
	ap, err := netip.ParseAddrPort(addr)
	if err != nil {
		d.errorf(path, "%s is %q, want ADDRESS:PORT with a numeric address", path, addr)
		return
	}
	if loopbackOnly && !ap.Addr().IsLoopback() {
		d.errorf(path, "%s is %q, want a loopback address while tls is none", path, addr)
	}
}

func (d *decoder) checkTLS(path string, t TLS) {
	switch {
	case t.Mode == "none" && t != (TLS{Mode: "none"}):
		d.warn(d.at(path), path, path+" names certificate files, but mode is none: connections are not encrypted", "")
	case t.Mode == "server" && t.CA != "" && path == "admin.tls":
		d.warn(d.at(path+".ca"), path+".ca", path+".ca has no effect in mode server", "use mode mutual to verify clients")
	}
	if t.Mode == "none" || t.Mode == "" {
		return
	}
	for _, want := range []struct{ key, value string }{{"cert", t.Cert}, {"key", t.Key}, {"ca", t.CA}} {
		if want.value == "" && (want.key != "ca" || t.Mode == "mutual") {
			d.errorf(path, "key %q is missing in %s, want a file for mode %s", want.key, path, t.Mode)
		}
	}
}

// exampleTokens are the SHA-256 digests of the tokens published in the example files.
var exampleTokens = []string{
	"936093b5b26c03d725dc87d98a15ab7fd87053222ebe2b2349aca52d537d90f7",
	"14e1e8bdc2f1aff6828ff46b193a3c84575cc5993ec48587ed3fae120bdf6a96",
}

// emptyTokens are the SHA-256 digests of no text and of a newline, which a shell command produces
// from an unset variable.
var emptyTokens = []string{
	"e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855",
	"01ba4719c80b6fe911b091a7c05124b64eeece964e09c058ef8f9805daca546b",
}

func (d *decoder) checkAdmin(a Admin) {
	d.checkAddress("admin.listen", a.Listen, a.TLS.Mode == "none")
	d.checkTLS("admin.tls", a.TLS)
	distinct(d, a.Tokens, "admin.tokens", ".name", func(t Token) string { return t.Name })
	ap, err := netip.ParseAddrPort(a.Listen)
	public := err == nil && !ap.Addr().IsLoopback()
	holders := map[string]string{}
	for i, t := range a.Tokens {
		path, digest := fmt.Sprintf("admin.tokens[%d].sha256", i), strings.ToLower(t.SHA256)
		raw, err := hex.DecodeString(digest)
		switch other, taken := holders[digest]; {
		case digest == "":
		case err != nil || len(raw) != 32:
			d.errorf(path, "%s has %d characters, want 64 hexadecimal digits (the SHA-256 digest of the token, not the token)", path, len(t.SHA256))
		case slices.Contains(emptyTokens, digest):
			d.errorf(path, "%s is the digest of an empty token; create one with `failshut token create --offline`", path)
		case taken:
			d.errorf(path, "%s is also the digest of %s, want a token of its own for each operator", path, other)
		case public && slices.Contains(exampleTokens, digest):
			d.errorf(path, "%s is an example token, which is public; replace it or listen on a loopback address", path)
		}
		holders[digest] = t.Name
	}
	for i, u := range a.UIDs {
		if u.UID != "self" && strings.Trim(u.UID, "0123456789") != "" {
			path := fmt.Sprintf("admin.uids[%d].uid", i)
			d.errorf(path, "%s is %q, want self or a number (a Unix user ID)", path, u.UID)
		}
	}
}

// crockford is the base32 alphabet of ClOrdIDs. Each ClOrdID starts with journal.group.
const crockford = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"

func (d *decoder) checkGroup(path, group string) {
	if group != "" && (len(group) != 2 || strings.Trim(group, crockford) != "") {
		d.errorf(path, "%s is %q, want two characters of %s (they identify this node in client order IDs)", path, group, crockford)
	}
}

func (d *decoder) checkJournal(j Journal) {
	d.checkGroup("journal.group", j.Group)
	if j.MaxSize != 0 && j.MaxSize < 4*j.Segment {
		d.errorf("journal.max_size", "journal.max_size is %v, want 0 or at least four segments of %v", j.MaxSize, j.Segment)
	}
	if j.Floor < 2*j.Segment {
		d.errorf("journal.floor", "journal.floor is %v, want at least two segments of %v as the minimum free disk space", j.Floor, j.Segment)
	}
}

func (d *decoder) checkInstruments(n *Node, known declared) {
	distinct(d, n.Instruments, "instruments", ".symbol", func(l Listing) string {
		if len(n.Venues) <= 1 || l.Symbol == "" {
			return string(l.Symbol)
		}
		return l.name()
	})
	for i, l := range n.Instruments {
		d.checkRef(fmt.Sprintf("instruments[%d].venue", i), "venue", string(l.Venue), known.venues)
	}
	d.checkTerms(n)
}

func (d *decoder) checkLots(path string, lot, low, high market.Qty) {
	if low > high {
		d.errorf(path+".min_qty", "%s.min_qty is %v, want at most max_qty = %v", path, low, high)
	}
	if lot > 0 && low%lot != 0 {
		d.errorf(path+".min_qty", "%s.min_qty is %v, want a multiple of lot = %v", path, low, lot)
	}
	if lot > 0 && high%lot != 0 {
		d.errorf(path+".max_qty", "%s.max_qty is %v, want a multiple of lot = %v", path, high, lot)
	}
}

func (d *decoder) checkStrategies(n *Node, known declared, strategies Strategies) {
	distinct(d, n.Strategies, "strategies", ".name", func(s Strategy) string { return s.Name })
	accounts, instruments := n.accountsByName(), setOf(known.instruments)
	for i, s := range n.Strategies {
		path := fmt.Sprintf("strategies[%d]", i)
		d.checkProcess(path, &n.Strategies[i])
		d.checkMailbox(path, &n.Strategies[i])
		if !isStrategyName(s.Name) {
			d.errorf(path+".name", "%s.name is %q, want 1 to 64 letters, digits, '_', '-' or '.'", path, s.Name)
		}
		d.checkAccountsOf(path, s, accounts, known)
		for j, name := range s.Feeds {
			d.checkRef(fmt.Sprintf("%s.feeds[%d]", path, j), "feed", name, known.feeds)
		}
		for j, symbol := range s.Instruments {
			if !instruments[string(symbol)] {
				d.checkRef(fmt.Sprintf("%s.instruments[%d]", path, j), "instrument", string(symbol), known.instruments)
			}
		}
		if strategies == nil {
			continue
		}
		names := strategies.Names()
		sort.Strings(names)
		d.checkRef(path+".use", "strategy", s.Use, names)
		if into := strategies.Params(s.Use); into != nil {
			d.params(s.Params, into, path+".params")
		}
	}
}

func (d *decoder) checkWatchdog(w Watchdog) {
	if w.Disk.Shut > w.Disk.NoGrants {
		d.errorf("watchdog.disk.shut", "watchdog.disk.shut is %v, want at most no_grants = %v: stopping trading must be the last step as free space falls", w.Disk.Shut, w.Disk.NoGrants)
	}
	if w.Disk.Ballast >= w.Disk.Shut {
		d.errorf("watchdog.disk.ballast", "watchdog.disk.ballast is %v, want less than shut = %v: the disk reserve must be below the free space at which trading stops", w.Disk.Ballast, w.Disk.Shut)
	}
	if w.Disk.Slow >= w.Disk.Dead {
		d.errorf("watchdog.disk.slow", "watchdog.disk.slow is %v, want less than dead = %v, the write delay at which the disk counts as failed", w.Disk.Slow, w.Disk.Dead)
	}
}

// validateTimeOfDay returns an error unless s has the form HH:MM.
func validateTimeOfDay(s string) error {
	_, err := time.Parse("15:04", s)
	return err
}

func (d *decoder) checkProcess(path string, s *Strategy) {
	switch {
	case s.Process && !s.Continuity:
		d.errorf(path+".process", "strategy %s has `process: true` and `continuity: false`, but a new process resumes "+
			"from the strategy's last commit; remove `continuity`", s.Name)
	case !s.Process && s.MaxMemory != 0:
		d.errorf(path+".max_memory", "strategy %s has `max_memory` but runs in the node's process; add `process: true`", s.Name)
	}
}
