package worker

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/util/logvalue"
)

// Record is a log record of a worker as plain data.
type Record struct {
	Time    time.Time
	Level   slog.Level
	Message string
	Attrs   []Attr
}

// Attr is a resolved slog.Attr. Only the fields of its kind are set.
type Attr struct {
	Key   string
	Kind  slog.Kind
	Int   int64 // also holds a boolean, a duration or an unsigned number
	Float float64
	Time  time.Time
	Text  string // a string, or the text form of any other value
	JSON  []byte // the JSON form of such a value
	Group []Attr
}

// NewLog returns a logger that passes each record of at least the given level to send.
func NewLog(level slog.Level, send func(Record)) *slog.Logger {
	return slog.New(&logHandler{level: level, send: send, groups: []Attr{{}}})
}

// LevelOf returns the lowest standard level that log writes.
func LevelOf(log *slog.Logger) slog.Level {
	level := slog.LevelDebug
	for level <= slog.LevelError && !log.Enabled(context.Background(), level) {
		level++
	}
	return level
}

// WriteTo passes r to the handler of log.
func (r Record) WriteTo(log *slog.Logger) {
	record := slog.NewRecord(r.Time, r.Level, r.Message, 0)
	record.AddAttrs(restoreAll(r.Attrs)...)
	_ = log.Handler().Handle(context.Background(), record) // slog.Logger ignores it too
}

type logHandler struct {
	level  slog.Level
	send   func(Record)
	groups []Attr // the open ones with their attributes, outermost first; the first has no key
}

func (h *logHandler) Enabled(_ context.Context, level slog.Level) bool { return level >= h.level }

func (h *logHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	next := *h
	next.groups = slices.Clone(h.groups)
	last := &next.groups[len(next.groups)-1]
	last.Group = slices.Concat(last.Group, plainAll(attrs))
	return &next
}

func (h *logHandler) WithGroup(name string) slog.Handler {
	next := *h
	next.groups = append(slices.Clone(h.groups), Attr{Key: name})
	return &next
}

func (h *logHandler) Handle(_ context.Context, r slog.Record) error {
	var attrs []Attr
	for a := range r.Attrs {
		attrs = append(attrs, plain(a))
	}
	for _, g := range slices.Backward(h.groups) {
		attrs = []Attr{{Key: g.Key, Kind: slog.KindGroup, Group: slices.Concat(g.Group, attrs)}}
	}
	h.send(Record{Time: r.Time, Level: r.Level, Message: r.Message, Attrs: attrs[0].Group})
	return nil
}

func plainAll(attrs []slog.Attr) []Attr {
	out := make([]Attr, len(attrs))
	for n, a := range attrs {
		out[n] = plain(a)
	}
	return out
}

func plain(a slog.Attr) Attr {
	v := a.Value.Resolve()
	out := Attr{Key: a.Key, Kind: v.Kind()}
	switch v.Kind() {
	case slog.KindBool:
		if v.Bool() {
			out.Int = 1
		}
	case slog.KindInt64:
		out.Int = v.Int64()
	case slog.KindUint64:
		out.Int = int64(v.Uint64())
	case slog.KindDuration:
		out.Int = int64(v.Duration())
	case slog.KindFloat64:
		out.Float = v.Float64()
	case slog.KindTime:
		out.Time = v.Time()
	case slog.KindString:
		out.Text = v.String()
	case slog.KindGroup:
		out.Group = plainAll(v.Group())
	default:
		printed := logvalue.Print(v.Any())
		out.Text = printed.Text
		out.JSON = printed.JSON
	}
	return out
}

func restoreAll(attrs []Attr) []slog.Attr {
	out := make([]slog.Attr, len(attrs))
	for n := range attrs {
		out[n] = slog.Attr{Key: attrs[n].Key, Value: attrs[n].value()}
	}
	return out
}

func (a *Attr) value() slog.Value {
	switch a.Kind {
	case slog.KindBool:
		return slog.BoolValue(a.Int != 0)
	case slog.KindInt64:
		return slog.Int64Value(a.Int)
	case slog.KindUint64:
		return slog.Uint64Value(uint64(a.Int))
	case slog.KindDuration:
		return slog.DurationValue(time.Duration(a.Int))
	case slog.KindFloat64:
		return slog.Float64Value(a.Float)
	case slog.KindTime:
		return slog.TimeValue(a.Time)
	case slog.KindString:
		return slog.StringValue(a.Text)
	case slog.KindGroup:
		return slog.GroupValue(restoreAll(a.Group)...)
	default:
		if a.JSON == nil {
			return slog.AnyValue(nil)
		}
		return slog.AnyValue(logvalue.Printed{Text: a.Text, JSON: a.JSON})
	}
}
