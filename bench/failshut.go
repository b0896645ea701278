package bench

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/bench/internal/library"
	"github.com/failshut/failshut/bench/internal/payload"
	"github.com/failshut/failshut/bench/load"
	"github.com/failshut/failshut/mailbox"
)

// Where selects the goroutine that runs a benchmarked actor.
type Where uint8

// Actor placements.
const (
	Pool         Where = iota // the shared worker pool
	Pinned                    // a dedicated goroutine that sleeps when idle
	PinnedSpin                // a dedicated goroutine that busy-polls; needs a spare core
	OneGoroutine              // both actors of a pair share one goroutine
)

// Failshut is the [load.Driver] for Failshut's own actors and mailboxes.
type Failshut struct {
	Where Where
	// Conflates makes a new message replace a queued message with the same key.
	Conflates bool
	// Size is the size of a message in bytes: 32, 64, 128, 256, 512 or 1024. Zero means 32.
	Size int

	retriesTell bool // a sender that must wait repeats Tell instead of calling OfferWait
}

// Name returns "failshut", followed by any non-default options, as in "failshut pinned".
func (f Failshut) Name() string {
	name := [...]string{"failshut", "failshut pinned", "failshut spinning", "failshut loop"}[f.Where]
	if f.Conflates {
		name += " conflating"
	}
	if f.retriesTell {
		name += " tell"
	}
	return name
}

// Version returns the version of the main module, or "(devel)" if it is unknown.
func (Failshut) Version() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		return info.Main.Version
	}
	return "(devel)"
}

// Traits reports a bounded mailbox with priority lanes.
func (f Failshut) Traits() load.Traits {
	return load.Traits{Bounded: true, Lanes: true, Conflates: f.Conflates, Spins: f.Where == PinnedSpin}
}

func (f Failshut) system() (*actors.System, error) {
	return actors.New(actors.Config{Name: "bench", Clock: actors.Real(), Dispatch: actors.Shared(0)})
}

// Open starts a system with one actor.
func (f Failshut) Open(ctx context.Context, s load.Setup) (load.Receiver, error) {
	d, err := f.sized()
	if err != nil {
		return nil, err
	}
	return d.open(ctx, s)
}

// OpenSuspended starts an actor that refuses messages, as it would during a restart, until the
// returned function is called.
func (f Failshut) OpenSuspended(ctx context.Context, s load.Setup) (load.Receiver, func() error, error) {
	d, err := f.sized()
	if err != nil {
		return nil, nil, err
	}
	return d.openSuspended(ctx, s)
}

// Pair starts a system with two actors that pass a message back and forth, to measure round trips.
func (f Failshut) Pair(ctx context.Context, turn func(load.Message) bool) (load.Pair, error) {
	d, err := f.sized()
	if err != nil {
		return nil, err
	}
	return d.pair(ctx, turn)
}

// sizedDriver is a paddedDriver of any size.
type sizedDriver interface {
	open(ctx context.Context, s load.Setup) (load.Receiver, error)
	openSuspended(ctx context.Context, s load.Setup) (load.Receiver, func() error, error)
	pair(ctx context.Context, turn func(load.Message) bool) (load.Pair, error)
}

func (f Failshut) sized() (sizedDriver, error) {
	return payload.Select[sizedDriver](f.Size,
		paddedDriver[payload.Pad32]{f}, paddedDriver[payload.Pad64]{f}, paddedDriver[payload.Pad128]{f},
		paddedDriver[payload.Pad256]{f}, paddedDriver[payload.Pad512]{f}, paddedDriver[payload.Pad1024]{f})
}

// paddedDriver starts actors whose messages have the padding P.
type paddedDriver[P any] struct{ Failshut }

// padded is a load.Message with the padding P.
type padded[P any] = payload.Padded[load.Message, P]

// spec describes an actor with the default mailbox, except that the data lane has the run's
// capacity and either blocks senders or conflates.
func (f paddedDriver[P]) spec(n actors.Name, p actors.Place, s load.Setup) actors.Spec[padded[P]] {
	box := mailbox.DefaultConfig("bench")
	box.Lanes[mailbox.Data-1] = mailbox.LaneConfig{Cap: s.Capacity, Policy: mailbox.Block}
	sp := actors.Spec[padded[P]]{
		Name: n, Class: "bench", Place: p,
		Lane: func(m padded[P]) mailbox.Lane {
			if m.Message.Lane == load.Cancel {
				return mailbox.Control
			}
			return mailbox.Data
		},
		Actor: actors.Func[padded[P]](func(_ *actors.Context[padded[P]], m padded[P]) error {
			s.Handle(m.Message)
			return nil
		}),
	}
	if f.Conflates {
		box.Lanes[mailbox.Data-1] = mailbox.LaneConfig{Cap: s.Capacity + s.Keys, Policy: mailbox.Conflate}
		box.MaxKeys = s.Keys
		sp.Describe = func(m padded[P]) mailbox.Description {
			return mailbox.Description{Key: mailbox.Key(m.Message.Key), Seq: m.Message.Seq, Kind: mailbox.State}
		}
		sp.GapOf = func(mailbox.Key, uint64, uint64) padded[P] { return padded[P]{} } // unused: state messages leave no gaps
	}
	sp.Box = box
	return sp
}

func (f Failshut) place(s *actors.System) (actors.Place, error) {
	switch f.Where {
	case Pinned:
		return actors.Pinned(actors.Park), nil
	case PinnedSpin:
		return actors.Pinned(actors.Spin), nil
	case OneGoroutine:
		l, err := s.NewLoop(actors.LoopConfig{Name: "bench", Wait: actors.Park})
		if err != nil {
			return actors.Place{}, err
		}
		return l.Place(), nil
	default:
		return actors.Place{}, nil
	}
}

func spawn[M any](s *actors.System, sp actors.Spec[M]) (actors.Ref[M], error) {
	ref, err := actors.Spawn(s, sp)
	if errors.Is(err, actors.ErrNoSpareCore) {
		err = fmt.Errorf("%w: %w", load.ErrNoSpareCore, err)
	}
	return ref, err
}

// waitOpen waits until the actor accepts messages.
func waitOpen[M any](ctx context.Context, ref actors.Ref[M]) error {
	for !ref.Open() {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		runtime.Gosched()
	}
	return nil
}

type failshut[P any] struct {
	sys          *actors.System
	to           actors.Ref[padded[P]]
	retriesTell  bool
	senderGroups atomic.Uint64
}

func (f paddedDriver[P]) open(ctx context.Context, s load.Setup) (load.Receiver, error) {
	r, err := f.receiver(s, nil)
	if err != nil {
		return nil, err
	}
	if err := waitOpen(ctx, r.to); err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

func (f paddedDriver[P]) openSuspended(ctx context.Context, s load.Setup) (load.Receiver, func() error, error) {
	var life *actors.Life
	r, err := f.receiver(s, func(sys *actors.System) (l *actors.Life, err error) {
		life, err = sys.Begin(actors.StartOptions{Name: "receiver", Class: "bench"})
		return life, err
	})
	if err != nil {
		return nil, nil, err
	}
	return r, func() error {
		life.Ready()
		life.Open()
		return waitOpen(ctx, r.to)
	}, nil
}

// receiver starts a system with one actor. If begin is not nil, it creates the actor's incarnation.
func (f paddedDriver[P]) receiver(s load.Setup, begin func(*actors.System) (*actors.Life, error)) (*failshut[P], error) {
	sys, err := f.system()
	if err != nil {
		return nil, err
	}
	r := &failshut[P]{sys: sys, retriesTell: f.retriesTell}
	place, err := f.place(sys)
	sp := f.spec("receiver", place, s)
	if err == nil && begin != nil {
		sp.Life, err = begin(sys)
	}
	if err == nil {
		r.to, err = spawn(sys, sp)
	}
	if err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

func (r *failshut[P]) Senders(n int, f func(int, load.Sender)) error {
	name := actors.Name("senders" + strconv.FormatUint(r.senderGroups.Add(1), 10))
	l, err := r.sys.Begin(actors.StartOptions{Name: name})
	if err != nil {
		return err
	}
	defer l.End(false)
	ended := make(chan struct{}, n)
	for i := range n {
		err := l.Run(strconv.Itoa(i), func(ctx context.Context, out actors.Outside) error {
			defer func() { ended <- struct{}{} }()
			f(i, r.sender(ctx, out))
			return nil
		})
		if err != nil {
			return err
		}
	}
	for range n {
		<-ended
	}
	return nil
}

func (r *failshut[P]) sender(ctx context.Context, out actors.Outside) load.Sender {
	s := failshutSender[P]{ctx: ctx, out: out, to: r.to}
	if r.retriesTell {
		return &tellSender[P]{s}
	}
	return &s
}

func (r *failshut[P]) Dropped() uint64 {
	var n uint64
	for _, b := range r.sys.Boxes() {
		n += b.Total().Dropped.Total()
	}
	return n
}

// stopTimeout limits how long an actor system may take to stop. Queued messages are discarded.
const stopTimeout = 5 * time.Second

func (r *failshut[P]) Close() error { return stopSystem(r.sys) }

func stopSystem(s *actors.System) error {
	ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
	defer cancel()
	if err := s.Stop(ctx); err != nil {
		return err
	}
	for _, b := range s.Boxes() {
		if t := b.Total(); !t.Balanced() {
			return fmt.Errorf("%w: %s: %+v", load.ErrUnbalanced, b.Name, t)
		}
	}
	return nil
}

type failshutSender[P any] struct {
	ctx context.Context
	out actors.Outside
	to  actors.Ref[padded[P]]
}

func (s *failshutSender[P]) Offer(m load.Message) bool {
	return s.to.Tell(padded[P]{Message: m}) == nil
}

func (s *failshutSender[P]) Send(m load.Message) error {
	return s.to.OfferWait(s.ctx, s.out, padded[P]{Message: m})
}

// tellSender sends only with Tell, which never blocks.
type tellSender[P any] struct{ failshutSender[P] }

// Send yields and retries while the mailbox is full.
func (s *tellSender[P]) Send(m load.Message) error {
	for {
		err := s.to.Tell(padded[P]{Message: m})
		if err == nil || !errors.Is(err, actors.ErrFull) { // the first test saves a call per message
			return err
		}
		runtime.Gosched()
	}
}

type failshutPair[P any] struct {
	sys   *actors.System
	first actors.Ref[padded[P]]
}

func (f paddedDriver[P]) pair(ctx context.Context, turn func(load.Message) bool) (load.Pair, error) {
	sys, err := f.system()
	if err != nil {
		return nil, err
	}
	p := &failshutPair[P]{sys: sys}
	place, err := f.place(sys)
	if err != nil {
		return nil, errors.Join(err, stopSystem(sys))
	}
	var second actors.Ref[padded[P]]
	play := func(to *actors.Ref[padded[P]]) func(load.Message) {
		return func(m load.Message) {
			if turn(m) {
				m.Seq++
				_ = to.Tell(padded[P]{Message: m}) // cannot be refused: only one message is in flight
			}
		}
	}
	spec := func(n actors.Name, handle func(load.Message)) actors.Spec[padded[P]] {
		return f.spec(n, place, load.Setup{Capacity: library.PairCapacity, Handle: handle})
	}
	if second, err = spawn(sys, spec("second", play(&p.first))); err == nil {
		p.first, err = spawn(sys, spec("first", play(&second)))
	}
	for _, ref := range []actors.Ref[padded[P]]{p.first, second} {
		if err == nil {
			err = waitOpen(ctx, ref)
		}
	}
	if err != nil {
		return nil, errors.Join(err, stopSystem(sys))
	}
	return p, nil
}

func (p *failshutPair[P]) Kick(m load.Message) error { return p.first.Tell(padded[P]{Message: m}) }

func (p *failshutPair[P]) Close() error { return stopSystem(p.sys) }
