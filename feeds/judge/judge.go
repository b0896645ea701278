package judge

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/capture"
	"github.com/failshut/failshut/market"
)

// Format describes how to open and decode one kind of recording.
type Format struct {
	Name   string
	Family capture.Family
	Venue  market.Venue
	// New creates the feed. Verify and Book call it with cfg.Offline set.
	New func(cfg feeds.Config) (feeds.Feed, error)
	// TimeBase names the origin of the report's timestamps. The default is "unix".
	TimeBase string
	// Time returns the venue's timestamp of a packet, or 0 if it has none. A replay uses it for
	// packets without a receive time. It may be nil if packets always have one.
	Time func(packet []byte) market.Timestamp
	// Filter selects the feed's datagrams in a capture that also holds other traffic.
	Filter capture.Filter
	// Inverse is true if the instruments are inverse contracts, which a backtest cannot value.
	Inverse bool
}

// Open opens files as one recording of the format, with its Filter applied. See capture.Open.
func (f Format) Open(ctx context.Context, files, snapshots []string) (*capture.Recording, error) {
	rec, err := capture.Open(ctx, f.Family, files, snapshots)
	if err == nil {
		rec.SetFilter(f.Filter)
	}
	return rec, err
}

// Verify checks recorded market data for gaps and inconsistencies. It reads the files as one
// recording, and merges in the order book snapshots by time. Problems in the data are described in
// the Report. It returns an error only if the recording cannot be read, the files are out of order
// (capture.ErrOrder), or ctx is done.
func Verify(ctx context.Context, f Format, files, snapshots []string) (Report, error) {
	r, _, err := run(ctx, f, files, snapshots, nil)
	return r, err
}

// tap observes the messages applied during a run.
type tap struct {
	applied func(feeds.Applied)
	err     func() error // a non-nil result stops the run
}

func run(ctx context.Context, f Format, files, snapshots []string, t *tap) (Report, *feeds.BookSet, error) {
	rec, err := f.Open(ctx, files, snapshots)
	if err != nil {
		return Report{}, nil, err
	}
	defer func() { _ = rec.Close() }() // read-only
	cfg := feeds.Config{Venue: f.Venue, Name: f.Name, Limits: feeds.DefaultLimits(), Offline: true}
	faults := &problems{rec: rec, seen: map[string]bool{}}
	cfg.Events = faults.events(f.Family)
	everLive := false
	cfg.Applied = func(a feeds.Applied) {
		everLive = true
		if t != nil {
			t.applied(a)
		}
	}
	feed, err := f.New(cfg)
	if err != nil {
		return Report{}, nil, fmt.Errorf("judge: %s: %w", f.Name, err)
	}
	if err := play(ctx, feed, rec, t, faults); err != nil {
		return Report{}, nil, err
	}
	r := report(f, feed, rec)
	r.Problems, r.everLive = slices.Concat(faults.found, rec.Notes()), everLive
	return r, feed.Desk(), nil
}

// play passes every packet of rec to feed, using receive times as the monotonic clock.
func play(ctx context.Context, feed feeds.Feed, rec *capture.Recording, t *tap, faults *problems) error {
	now := int64(0)
	for {
		if err := ctx.Err(); err != nil {
			return fmt.Errorf("read recording: interrupted: %w", err)
		}
		p, err := rec.Next()
		if errors.Is(err, io.EOF) {
			feed.Step(now, feeds.Input{Kind: feeds.End})
			return nil
		}
		if err != nil {
			return err
		}
		now = max(now, int64(p.Recv))
		malformed := feed.Desk().Counts.Torn
		feed.Step(now, p.Input)
		if feed.Desk().Counts.Torn && !malformed {
			rec.Untaken(int64(len(p.Data)), true)
			faults.note("truncated", rec.Position(), "the last line is incomplete")
		}
		if feed.Desk().Counts.Adrift {
			if err := rec.Abandon(); err != nil {
				return err
			}
		}
		if t != nil && t.err != nil {
			if err := t.err(); err != nil {
				return err
			}
		}
	}
}

func report(f Format, feed feeds.Feed, rec *capture.Recording) Report {
	d := feed.Desk()
	c := d.Counts
	by, worst := d.States()
	r := Report{
		Schema: Schema, Format: f.Name, Files: rec.Files(), DetectionLimit: feed.Detects(),
		Packets: c.Packets, Messages: c.Messages, ByType: feed.ByType(), Heartbeats: c.Heartbeats, Control: c.Control,
		Malformed: c.Malformed, UnknownTypes: c.UnknownTypes, Truncated: rec.Truncated(), BytesUnread: rec.Unread(),
		Gaps: c.Gaps, GapMessages: &c.GapMessages, Resets: c.Resets, Strays: c.Strays,
		Duplicates: c.Duplicates, Conflicts: c.Conflicts, Reordered: c.Reordered, StaleDropped: c.StaleDropped,
		Snapshots: c.Snapshots, Rejected: c.SnapshotsRejected, Unapplied: c.Unapplied,
		UnknownOrders: c.UnknownOrders, Contradictions: c.Contradictions, UnknownLevels: c.UnknownLevels,
		ChecksumsOK: c.ChecksumsOK, ChecksumsBad: c.ChecksumsBad, Crossed: c.Crossed, Locked: c.Locked,
		States: map[string]int{}, FinalState: worst.String(), LateJoin: c.LateJoin, EndOfSession: c.EndOfSession,
		OracleOK: c.OracleOK, OracleBad: c.OracleBad, OracleSkipped: c.OracleSkipped,
		TimeBase: f.TimeBase, Silences: c.Silences, Refused: c.Refused, Saturated: c.Saturated,
	}
	r.TimeBase = cmp.Or(r.TimeBase, "unix")
	if c.GapUnsized {
		r.GapMessages = nil
	}
	if c.First != 0 {
		first, last := Nanos(c.First), Nanos(c.Last)
		r.FirstTime, r.LastTime = &first, &last
	}
	if c.Received {
		r.MaxSilence = &c.MaxSilence
	}
	for s, n := range by {
		r.States[s.String()] += n
		r.Symbols += n
	}
	r.Verdict, r.Reasons = Pass, r.reasons(f.Family == capture.Lines)
	if len(r.Reasons) > 0 {
		r.Verdict = Fail
	}
	return r
}
