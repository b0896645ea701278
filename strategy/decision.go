package strategy

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math/bits"
	"strconv"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/util/keytable"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// Decision is the idempotency key of an order request. It is derived from the event being handled
// and the request's index within the handler. Handling the same event again, for example after a
// crash, produces the same Decision and so places no second order. The zero value identifies no
// request.
type Decision struct{ cause risk.Cause }

// DecisionOf converts an order's idempotency key from its journal form back to a [Decision]. It is
// the inverse of [Decision.Cause].
func DecisionOf(cause risk.Cause) Decision { return Decision{cause: cause} }

// Cause returns the key in the form that the order manager and journal use.
func (d Decision) Cause() risk.Cause { return d.cause }

// Zero reports whether d is the zero Decision.
func (d Decision) Zero() bool { return isZero(&d.cause) }

// isZero is several times faster than comparing c with the zero value.
func isZero(c *risk.Cause) bool {
	return binary.NativeEndian.Uint64(c[:])|binary.NativeEndian.Uint64(c[8:])|binary.NativeEndian.Uint64(c[16:]) == 0
}

func (d Decision) hash() uint64 { return keytable.HashKey((*[24]byte)(&d.cause)) }

// String returns the key as hexadecimal digits.
func (d Decision) String() string { return hex.EncodeToString(d.cause[:]) }

// MarshalText returns the String form, or no text for the zero Decision. A Decision stays valid across
// restarts, so it can be part of a strategy's saved state, also as a map key.
func (d Decision) MarshalText() ([]byte, error) {
	if d.Zero() {
		return nil, nil
	}
	return hex.AppendEncode(nil, d.cause[:]), nil
}

// UnmarshalText parses the result of MarshalText or String. On error, d is unchanged.
func (d *Decision) UnmarshalText(text []byte) error {
	key, err := hex.AppendDecode(nil, text)
	if err != nil || len(key) != 0 && len(key) != len(d.cause) {
		return fmt.Errorf("parse strategy.Decision %.80q: want %d hexadecimal digits", text, 2*len(d.cause))
	}
	*d = Decision{}
	copy(d.cause[:], key)
	return nil
}

// UnmarshalJSON parses a string as UnmarshalText does. It reads {}, which older versions wrote for
// every Decision, as the zero Decision.
func (d *Decision) UnmarshalJSON(data []byte) error {
	if string(data) == "null" {
		return nil
	}
	var text string
	if json.Unmarshal(data, &text) != nil && decodeWhole(data, &struct{}{}) != nil {
		return fmt.Errorf("parse strategy.Decision %.80q: want a string", data)
	}
	return d.UnmarshalText([]byte(text))
}

// The first byte of a Decision is the type of the triggering event. These values are stored in the
// journal.
const (
	ofData byte = iota + 1
	ofReport
	ofTimer
	ofStart
	ofOnce
	ofState
	ofTold
	ofGate
	ofStop
	ofWant
	ofRefusals
	ofGap
	ofSignal
	ofResult
	ofMessage
	ofStandIn // any event of a stand-in; see standInKey
)

// root is the prefix of a Decision that identifies the triggering event.
type root [21]byte

// setData identifies a market data event by journal epoch (incarnation), feed index and feed
// position (epoch, seq). One packet can produce several events, so kind and the instrument's index
// are included too. It writes in place, because copying bytes that were just written is slow.
func (r *root) setData(incarnation uint32, feed uint8, kind byte, epoch uint32, seq uint64, place uint16) {
	r[0] = ofData
	binary.BigEndian.PutUint32(r[1:], incarnation)
	r[5], r[6] = feed, kind
	binary.BigEndian.PutUint32(r[7:], epoch)
	binary.BigEndian.PutUint64(r[11:], seq)
	binary.BigEndian.PutUint16(r[19:], place)
}

// setTrade identifies a trade. Where trades share a position, a hash of position and trade ID
// replaces the position, because both do not fit.
func (r *root) setTrade(incarnation uint32, m *Message) {
	r.setData(incarnation, m.feed, 'T', m.quote.Epoch, m.quote.Seq, m.place-1)
	if m.kind == gotMid {
		r[6] = 'M'
	}
	if id := m.tradeID(); id != 0 {
		var text [20]byte
		copy(text[:], r[7:19])
		binary.BigEndian.PutUint64(text[12:], id)
		sum := sha256.Sum256(text[:])
		copy(r[7:19], sum[:])
	}
}

// setQuote identifies a quote. A book that recovers from silence is quoted again at its old
// position, and that is a new event, so the count of outages goes into the high bits of the epoch.
func (r *root) setQuote(incarnation uint32, m *Message) {
	epoch := m.quote.Epoch ^ bits.Reverse32(uint32(m.outages))
	r.setData(incarnation, m.feed, 'Q', epoch, m.quote.Seq, m.place-1)
}

// setBar identifies a bar by its end, because a built bar has no feed position of its own. The
// position only separates rows of a file that have the same time. length is a barBuilder.id.
func (r *root) setBar(incarnation uint32, length uint8, place uint16, b *feeds.Bar) {
	r.setData(incarnation, length, 'R', uint32(b.Seq), uint64(b.End), place-1)
}

// stateRoot identifies a feed state change. Several can occur at one feed position, so it hashes
// the content and time as well.
func stateRoot(incarnation uint32, feed uint8, e feeds.StateChange) root {
	var r root
	r[0] = ofState
	binary.BigEndian.PutUint32(r[1:], incarnation)
	r[5] = feed
	text := fmt.Appendf(nil, "%d %d %s %d %t %s %d", e.Epoch, e.Seq, e.Instrument, e.State, e.Reset, e.Why, e.Mono)
	sum := sha256.Sum256(text)
	copy(r[6:], sum[:])
	return r
}

// reportRoot identifies an order event by its journal record, so that it has the same root when
// redelivered after a crash. One record can produce several events, so the order, request and
// execution IDs are included. An event without a record, such as a refusal, is identified by its
// sequence number n and the journal epoch.
func reportRoot(incarnation uint32, e *orders.Event, n uint64) root {
	var r root
	if e.Evidence == 0 {
		r[0] = ofTold
		binary.BigEndian.PutUint64(r[1:], n)
		binary.BigEndian.PutUint32(r[9:], incarnation)
		return r
	}
	r[0] = ofReport
	binary.BigEndian.PutUint64(r[1:], e.Evidence)
	r[9] = byte(e.Kind)
	text := append(make([]byte, 0, 160), e.Cause[:]...)
	text = append(appendQuoted(text, string(e.Order)), ' ')
	text = append(appendQuoted(text, string(e.Request)), ' ')
	sum := sha256.Sum256(appendQuoted(text, e.Exec))
	copy(r[10:], sum[:])
	return r
}

// appendQuoted is strconv.AppendQuote, with a fast path for text that needs no escapes.
func appendQuoted(b []byte, s string) []byte {
	for i := range len(s) {
		if c := s[i]; c < ' ' || c > '~' || c == '"' || c == '\\' {
			return strconv.AppendQuote(b, s)
		}
	}
	return append(append(append(b, '"'), s...), '"')
}

// moments counts how often each root was used at one instant.
type moments struct {
	instant int64
	used    map[root]uint32
}

// moment is momentRoot for events that can recur before the clock moves, as a timer without delay
// does in virtual time. Each recurrence gets its own root.
func (s *runState) moment(of byte, key string, due int64) root {
	m := &s.moments
	if m.used == nil {
		m.used = map[root]uint32{}
	}
	if m.instant != s.instant {
		m.instant = s.instant
		clear(m.used)
	}
	r := momentRoot(s.cfg.Incarnation, of, key, due)
	n := m.used[r]
	m.used[r]++
	binary.BigEndian.PutUint32(r[1:], binary.BigEndian.Uint32(r[1:])+n)
	return r
}

// momentRoot identifies an event by type, key and monotonic time. It includes the journal epoch
// because the monotonic clock restarts with the process.
func momentRoot(incarnation uint32, of byte, key string, due int64) root {
	var r root
	r[0] = of
	sum := sha256.Sum256([]byte(key))
	copy(r[1:9], sum[:8])
	binary.BigEndian.PutUint64(r[9:], uint64(due))
	binary.BigEndian.PutUint32(r[17:], incarnation)
	return r
}

// startRoot identifies an OnStart call. It differs after every restart.
func startRoot(incarnation uint32, epoch uint64) root {
	var r root
	r[0] = ofStart
	binary.BigEndian.PutUint32(r[1:], incarnation)
	binary.BigEndian.PutUint64(r[5:], epoch)
	return r
}

// nth returns the Decision for the event's n-th request, counting from 0.
func (r root) nth(n uint16) Decision {
	var d Decision
	copy(d.cause[:], r[:])
	binary.BigEndian.PutUint16(d.cause[22:], n+1)
	return d
}

// once derives a Decision from the idempotency key given to Once.
func once(text string) Decision {
	var d Decision
	sum := sha256.Sum256([]byte(text))
	d.cause[0] = ofOnce
	copy(d.cause[1:17], sum[:16])
	return d
}

// ofBar reports whether r identifies a bar.
func (r *root) ofBar() bool { return r[0] == ofData && r[6] == 'R' }

// ofStep reports whether r is a call of OnBars.
func (r *root) ofStep() bool { return r[0] == ofData && r[6] == 'S' }

// ofBars reports whether r identifies a bar, or the bars of OnBars.
func (r *root) ofBars() bool { return r[0] == ofData && (r[6] == 'R' || r[6] == 'S') }
