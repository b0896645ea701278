package simserver

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/datadir"
	"github.com/failshut/failshut/internal/nodeplan"
	"github.com/failshut/failshut/supervision"
	"github.com/failshut/failshut/venues/sim"
)

// VenueConfig is an exchange as a process of its own.
type VenueConfig struct {
	File   *config.Exchange // without mistakes
	Dir    string           // what its paths are relative to
	Ledger string           // file of the ledger; empty: that of File
	Log    *slog.Logger
	Said   func(format string, args ...any) // progress, for a person
}

// VenueSummary is what an exchange says at its end.
type VenueSummary struct {
	Schema   string            `json:"schema"`
	Sessions int               `json:"sessions"` // that were logged on in the day
	Orders   uint64            `json:"orders"`
	Trades   uint64            `json:"trades"`
	Faults   map[string]uint64 `json:"faults"` // times that each has fired
	Ledger   LedgerSummary     `json:"ledger"`
}

// LedgerSummary is the ledger of a day that has ended.
type LedgerSummary struct {
	File   string `json:"file"`
	Lines  uint64 `json:"lines"`
	CRC32C string `json:"crc32c"` // of all lines but the last, in hexadecimal
}

// Venue is a running exchange whose day outlives its process: after a kill the next one goes on where it was. An orderly stop ends the day.
type Venue struct {
	cfg      VenueConfig
	lock     *datadir.Lock
	day      *venueDay
	ledger   *sim.ResumedLedger
	exchange *Exchange
	control  bound[string] // address of the control port
	ending   atomic.Bool   // somebody has asked for the end of the day

	mu       sync.Mutex
	sessions map[sim.SessionID]bool
	faults   map[string]uint64
	lines    uint64
	closed   *sim.CloseLine // the last line of the day
}

// CheckVenue returns the error that OpenVenue would return because of the file, whose paths are
// relative to dir. It binds no port and writes nothing.
func CheckVenue(file *config.Exchange, dir string) error {
	if file.Venue.Clock == "virtual" {
		return fmt.Errorf("%w: venue.clock is %q, want real of a process", nodeplan.ErrKind, file.Venue.Clock)
	}
	x := &Exchange{cfg: ExchangeConfig{File: file, Folder: dir}}
	engine, errEngine := file.Sim(0)
	feed, errFeed := x.feedConfig()
	_, errClients := x.clients()
	if err := errors.Join(errEngine, errFeed, errClients, feed.Validate()); err != nil {
		return err
	}
	feed.Answers.Messages = 1 // the retransmission buffer is not needed
	_, err := sim.NewFeed(engine.Listings, feed)
	return err
}

// OpenVenue starts the exchange of the file, or goes on with the day that was cut off. An error leaves nothing running, and the day as it was:
// ErrLocked and ErrUsed of the data directory, ErrDay, sim.ErrInputs and sim.ErrLedger where the day cannot be gone on with, ErrKind of an
// exchange that is for simulations.
func OpenVenue(ctx context.Context, cfg VenueConfig) (*Venue, error) {
	if err := CheckVenue(cfg.File, cfg.Dir); err != nil {
		return nil, err
	}
	v := &Venue{cfg: cfg, control: newBound[string](), sessions: map[sim.SessionID]bool{}, faults: map[string]uint64{}}
	if err := v.open(ctx); err != nil {
		if v.exchange != nil {
			err = errors.Join(err, v.exchange.Stop(context.WithoutCancel(ctx)))
		}
		return nil, errors.Join(err, v.close())
	}
	return v, nil
}

func (v *Venue) open(ctx context.Context) (err error) {
	file, now := v.cfg.File, actors.Real().Now()
	data := v.within(file.Venue.Data)
	if v.lock, err = datadir.Acquire(data, string(file.Venue.Name), now); err != nil {
		return err
	}
	if err := free(ctx, file.FIX.Listen); err != nil {
		return err
	}
	if v.cfg.Ledger == "" {
		v.cfg.Ledger = v.within(file.Ledger.File)
	}
	if v.day, err = openDay(filepath.Join(data, "day"), v.cfg.Ledger, now); err != nil {
		return err
	}
	v.ledger = sim.NewResumedLedger(v.day.truth, v.day.size)
	sessions := filepath.Join(data, "fix")
	if err := os.MkdirAll(sessions, 0o700); err != nil {
		return err
	}
	v.exchange, err = OpenExchange(ctx, ExchangeConfig{
		File: file, Seed: uint64(file.Venue.Seed), Ledger: v.ledger, Log: v.cfg.Log, Wire: true, //nolint:gosec // at least 0
		Began: v.day.began, Past: v.day.past(ctx), Inputs: v.day.inputs, Sessions: sessions, Line: v.saw, Control: v.controlChild, Ends: v.ending.Load,
		Archive: v.cfg.Ledger, Folder: v.cfg.Dir,
	})
	if err != nil {
		return err
	}
	if n := v.ledger.Behind(); n > 0 {
		return fmt.Errorf("%w: the ledger %s has %d bytes more than what the exchange was told comes to", ErrDay, v.cfg.Ledger, n)
	}
	return v.say(ctx)
}

// say tells a person where the exchange is to be reached.
func (v *Venue) say(ctx context.Context) error {
	at, err := v.exchange.FIXAddr(ctx)
	if err != nil {
		return err
	}
	door, err := v.control.wait(ctx, "control port")
	if err != nil {
		return err
	}
	if n := len(v.day.lives); n > 0 {
		v.cfg.Said("day: that of %s goes on, for the %d. time", v.day.began, n)
	}
	v.cfg.Said("fix: %s", at)
	for _, l := range v.exchange.lines {
		v.cfg.Said("feed %s: %s", l.Name, l.Address)
	}
	v.cfg.Said("control: http://%s", door)
	return nil
}

// within is a path of the venue file.
func (v *Venue) within(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(v.cfg.Dir, name)
}

// free is an error when somebody else listens there already. Asked before the day is opened, it keeps a port in use from ending the day.
func free(ctx context.Context, listen string) error {
	var lc net.ListenConfig
	l, err := lc.Listen(ctx, "tcp", listen)
	if err != nil {
		return fmt.Errorf("fix.listen: %w", err)
	}
	return l.Close()
}

// saw counts what the answer will say. It runs in the exchange's turn.
func (v *Venue) saw(line sim.Line) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.lines = line.At().N
	switch l := line.(type) {
	case *sim.LinkLine:
		if l.Event == "logon" {
			v.sessions[l.Session] = true
		}
	case *sim.FaultLine:
		v.faults[l.ID] = l.Firing
	case *sim.CloseLine:
		v.closed = l
	}
}

// Ended gives the result of the exchange's tree when it has ended, by Shutdown or by itself.
func (v *Venue) Ended() <-chan supervision.Result { return v.exchange.tree.Done() }

// Shutdown ends the day in order; Skip does not wait for its phases. Any other stop leaves it to be gone on with.
func (v *Venue) Shutdown() {
	v.ending.Store(true)
	v.exchange.tree.Shutdown()
}

// Skip goes on to stopping at once.
func (v *Venue) Skip() { v.exchange.tree.SkipPhases() }

// Trip is nothing to an exchange: it has no gate.
func (v *Venue) Trip() { v.cfg.Said("an exchange has nothing to trip") }

// Close takes the result of the tree and says how the day went. It leaves nothing running. An error is that of a day that was not closed: it is
// there to be gone on with.
func (v *Venue) Close(ctx context.Context, result supervision.Result) (VenueSummary, error) {
	if err := errors.Join(v.exchange.release(ctx), v.close()); err != nil {
		return VenueSummary{}, err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.closed == nil {
		return VenueSummary{}, fmt.Errorf("%w was not closed: the exchange ended with %s", ErrDay, result.Reason)
	}
	return VenueSummary{
		Schema: "failshut.venue/1", Sessions: len(v.sessions), Orders: v.closed.Orders, Trades: v.closed.Trades, Faults: v.faults,
		Ledger: LedgerSummary{File: v.cfg.Ledger, Lines: v.closed.Lines, CRC32C: v.closed.CRC32C},
	}, nil
}

// close lets go of the data directory, or of what there is of it.
func (v *Venue) close() error {
	var errs []error
	if v.day != nil {
		errs = append(errs, v.day.close())
	}
	if v.lock != nil {
		errs = append(errs, v.lock.Release())
	}
	return errors.Join(errs...)
}

// patience bounds how long whoever asks an exchange waits for its answer.
const patience = 5 * time.Second
