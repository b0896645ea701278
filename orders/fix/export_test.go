package fix

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/quickfixgo/quickfix"

	"github.com/failshut/failshut/internal/wire/fix44"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// Decode reads the bytes of a message as the session reads one: those that are not sound do not come so far.
func Decode(venue market.Venue, raw []byte, o orders.Origin) ([]orders.Inbound, error) {
	return NewDecoder(venue)(raw, o)
}

// NewDecoder returns a Decode that keeps state between messages, as a session does.
func NewDecoder(venue market.Venue) func([]byte, orders.Origin) ([]orders.Inbound, error) {
	return (&decoder{venue: venue, sent: newRecent()}).decodeRaw
}

// OppositeTicketsAfter decodes messages, and returns the summary of the last position reply.
func OppositeTicketsAfter(messages [][]byte) ([]market.Instrument, uint64) {
	d := &decoder{venue: "SIM", sent: newRecent()}
	for _, m := range messages {
		_, _ = d.decodeRaw(m, orders.Origin{})
	}
	if s := d.summary.Load(); s != nil {
		return s.opposed, s.replies
	}
	return nil, 0
}

func (d *decoder) decodeRaw(raw []byte, o orders.Origin) ([]orders.Inbound, error) {
	sound, _, err := fix44.Frame(raw)
	if err != nil || sound == nil {
		return nil, fmt.Errorf("%w: garbled", ErrMalformed)
	}
	m := quickfix.NewMessage()
	if err := quickfix.ParseMessage(m, bytes.NewBuffer(sound)); err != nil {
		return nil, err
	}
	return d.decode(m, o)
}

// EncodeNew, EncodeReplace, EncodeCancel and EncodeQuestion give the bytes of a body.
func EncodeNew(n orders.New, now market.Timestamp) (string, error) {
	m, err := encodeNew(&n, now)
	return m.String(), err
}

func EncodeReplace(r orders.Replace, now market.Timestamp) (string, error) {
	m, err := encodeReplace(&r, now)
	return m.String(), err
}

// EncodeOrderAndReplace returns both requests as whole messages of the given version.
func EncodeOrderAndReplace(t *testing.T, version string, n orders.New, r orders.Replace) (out []string) {
	t.Helper()
	order, errNew := encodeNew(&n, 0)
	replace, errReplace := encodeReplace(&r, 0)
	if errNew != nil || errReplace != nil {
		t.Fatal(errNew, errReplace)
	}
	for _, m := range []*quickfix.Message{order, replace} {
		for tag, v := range map[quickfix.Tag]string{8: version, 49: "A", 56: "B", 34: "1", 52: stamp(0)} {
			m.Header.SetString(tag, v)
		}
		if version == "FIX.4.2" {
			toFIX42(m)
		}
		out = append(out, m.String())
	}
	return out
}

func EncodeCancel(c orders.Cancel, now market.Timestamp) string {
	return encodeCancel(&c, now).String()
}

func EncodeQuestion(q orders.Question, id string) string { return encodeQuestion(&q, id, 0).String() }

// ForceReplace sends a replace without a permit.
func (e *Engine) ForceReplace(r orders.Replace, now market.Timestamp) error {
	m, err := encodeReplace(&r, now)
	if err != nil {
		return err
	}
	return quickfix.SendToTarget(m, e.id)
}

func encodeNew(n *orders.New, now market.Timestamp) (*quickfix.Message, error) {
	return new(newRequest(n)).message(now)
}

func encodeReplace(r *orders.Replace, now market.Timestamp) (*quickfix.Message, error) {
	return (&orderRequest{msgType: fix44.MsgOrderCancelReplaceRequest, Replace: *r}).message(now)
}

// Idle reports whether the next order would skip the queue.
func (e *Engine) Idle() bool {
	e.direct.mu.Lock()
	defer e.direct.mu.Unlock()
	return e.idle()
}

// EncodeBothWays returns an order and a replace of it as quickfixgo encodes them, and as a direct
// write does.
func (e *Engine) EncodeBothWays(t *testing.T, n orders.New, seq int) (queued, direct []string) {
	t.Helper()
	order := newRequest(&n)
	replace := orderRequest{fix44.MsgOrderCancelReplaceRequest, order.Replace}
	replace.Orig, replace.OrderID = "X0", "V1"
	for _, r := range []*orderRequest{&order, &replace} {
		m, err := r.message(0)
		if err != nil {
			t.Fatal(err)
		}
		e.renameSymbol(m)
		for tag, v := range map[quickfix.Tag]string{8: e.cfg.Version, 49: e.cfg.Sender, 56: e.cfg.Target, 34: fmt.Sprint(seq), 52: stamp(0)} {
			m.Header.SetString(tag, v)
		}
		e.complete(m)
		raw, err := e.encodeDirect(r, seq, 0)
		if err != nil {
			t.Fatal(err)
		}
		queued, direct = append(queued, m.String()), append(direct, string(raw))
	}
	return queued, direct
}

func TestStampMatchesTimeFormat(t *testing.T) {
	for at := int64(0); at < 1<<61; at = at*3 + 999_999_937 {
		if got, want := stamp(market.Timestamp(at)), time.Unix(0, at).UTC().Format(fix44.StampLayout); got != want {
			t.Errorf("stamp(%d) = %s, want %s", at, got, want)
		}
	}
}
