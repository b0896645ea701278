package fix

import (
	"slices"
	"strconv"

	"github.com/quickfixgo/quickfix"

	"github.com/failshut/failshut/internal/wire/fix44"
)

// layout holds the fields that all of a session's messages of one type share, in tag order. With it,
// an order is encoded without quickfixgo, but to the same bytes.
type layout struct {
	prefix       string // up to the value of BodyLength
	msgType      string
	header, body []fix44.Field
}

func (e *Engine) layoutOf(msgType string) layout {
	m := message(msgType)
	m.Header.SetString(fix44.SenderCompID, e.cfg.Sender)
	m.Header.SetString(fix44.TargetCompID, e.cfg.Target)
	e.complete(m)
	header := slices.DeleteFunc(sortedFields(&m.Header.FieldMap), func(f fix44.Field) bool { return f.Tag == fix44.MsgType })
	return layout{"8=" + e.cfg.Version + "\x019=", msgType, header, sortedFields(&m.Body.FieldMap)}
}

func sortedFields(m *quickfix.FieldMap) (out []fix44.Field) {
	for _, tag := range slices.Sorted(slices.Values(m.Tags())) {
		value, _ := m.GetString(tag)
		out = append(out, fix44.Field{Tag: int(tag), Value: value})
	}
	return out
}

// encode returns a whole message. It reuses buf, and returns it for the next call.
func (l *layout) encode(buf []byte, seq int, sendingTime string, body []fix44.Field) (message, next []byte) {
	number := string(strconv.AppendInt(buf[:0], int64(seq), 10))
	b := appendField(buf[:0], fix44.Field{Tag: fix44.MsgType, Value: l.msgType})
	b = appendMerged(b, l.header, []fix44.Field{{Tag: fix44.MsgSeqNum, Value: number}, {Tag: fix44.SendingTime, Value: sendingTime}})
	b = appendMerged(b, l.body, body)
	length := len(b)
	b = append(strconv.AppendInt(append(b, l.prefix...), int64(length), 10), 1)
	b = append(b, b[:length]...)
	var sum byte
	for _, c := range b[length:] {
		sum += c
	}
	b = append(b, '1', '0', '=', '0'+sum/100, '0'+sum/10%10, '0'+sum%10, 1)
	return b[length:], b
}

// appendMerged appends two sorted lists of fields in tag order.
func appendMerged(b []byte, fixed, varying []fix44.Field) []byte {
	for _, f := range varying {
		for ; len(fixed) > 0 && fixed[0].Tag < f.Tag; fixed = fixed[1:] {
			b = appendField(b, fixed[0])
		}
		b = appendField(b, f)
	}
	for _, f := range fixed {
		b = appendField(b, f)
	}
	return b
}

func appendField(b []byte, f fix44.Field) []byte {
	if f.Value == "" {
		return b
	}
	b = append(strconv.AppendInt(b, int64(f.Tag), 10), '=')
	return append(append(b, f.Value...), 1)
}
