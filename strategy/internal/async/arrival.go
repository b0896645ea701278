package async

import (
	"errors"
	"reflect"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/util/outside"
	"github.com/failshut/failshut/strategy/internal/codec"
	"github.com/failshut/failshut/strategy/internal/coding"
)

// arrivalKind is the source of an arrival. Recordings store these values.
type arrivalKind uint8

// The sources of arrivals.
const (
	OfCall    arrivalKind = iota + 1 // the result of a call or of a request to a child
	ofInbox                          // a message to an Address
	OfOutside                        // a message from another process or a file
)

// Arrival is a result or message on its way to the strategy. A replay supplies only kind, id, name
// and data.
type Arrival struct {
	Kind  arrivalKind
	ID    uint64 // for OfCall, the number of the call; for OfOutside, its outside.Encoding
	Name  string // of the call, inbox or topic
	Value any
	Err   error
	// Data holds value and err in the codec's form if the run is recorded. For OfOutside it is the
	// payload as received.
	Data   []byte
	at     int64         // monotonic time at which it was queued; see also relay
	delay  time.Duration // feed delay of the event whose handler sent it; see relay
	warmup bool          // it comes from the handler of a warm-up event
	trace  actors.Trace
	missed *missedCause // of its call
	// extra is the *outside.Delivery of an outside message. It is nil in a replay.
	extra any
}

// decodeAs is the inverse of Inbox.encode.
func (a *Arrival) decodeAs(t reflect.Type) error {
	r, err := codec.Decode(t, a.Data)
	a.Value, a.Err = r.Value, r.Err
	for _, own := range [...]error{ErrTooManyCalls, ErrChildExited, actors.ErrFull} { // so that == works as it did live
		if errors.Is(a.Err, own) && a.Err.Error() == own.Error() {
			a.Err = own
		}
	}
	return err
}

func (a *Arrival) encoding() outside.Encoding { return outside.Encoding(a.ID) }

// RecordedArrival is an arrival as a recording has it.
type RecordedArrival struct {
	*Arrival
	Past bool // it is handled as warm-up data
}

// CodeArrival codes a in a recording.
func CodeArrival(c *coding.Coder, a *RecordedArrival) {
	c.Bool(&a.Past)
	coding.Number(c, &a.Kind)
	coding.Number(c, &a.ID)
	coding.Text(c, &a.Name)
	c.Bytes(&a.Data)
}

// Handler is the user's handler for a result or message, with the type erased.
type Handler func(c Context, a *Arrival) error

// Context is the *strategy.Context of a handler call, which this package only passes on.
type Context any
