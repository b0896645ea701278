// Package outside admits messages from other processes and from files to a strategy. It decodes
// them on the sender's goroutine, bounds how many wait, and reports one outcome for each.
package outside

import "errors"

// MaxPayload is the size limit of a message and of a reply, in bytes.
const MaxPayload = 64 << 10

// Encoding is the format of a payload. Recordings store these values.
type Encoding uint8

// The encodings.
const (
	JSON  Encoding = iota // or plain text, for a type that is a string or has UnmarshalText
	Proto                 // the protobuf wire format
	Row                   // the result of EncodeRow
)

// Message is a message for one strategy.
type Message struct {
	Topic    string // may be empty with Proto, if only one topic takes Type
	Encoding Encoding
	Type     string // full name of the protobuf message; only with Proto
	Payload  []byte // must not be modified after delivery
	Sender   string // named in the error if the handler fails
	Past     bool   // it precedes the period of a backtest, and is handled as warm-up
}

// Reply is a strategy's answer. It is empty if the topic has none. Its encoding is Proto if that of
// the message was and the answer is a protobuf message, and otherwise JSON.
type Reply struct {
	Encoding Encoding
	Type     string
	Payload  []byte
}

// After these errors the strategy has not seen the message.
var (
	ErrUnknownStrategy = errors.New("unknown strategy")
	ErrUnknownTopic    = errors.New("unknown topic")
	ErrPayload         = errors.New("invalid data")
	ErrTooLarge        = errors.New("the message is too large")
	ErrFull            = errors.New("too many messages are waiting for the strategy")
	ErrNotRunning      = errors.New("the strategy is not running")
	ErrWarmingUp       = errors.New("the strategy is warming up")
	ErrExpired         = errors.New("the strategy was busy until the timeout")
)

// After these errors the handler has been called.
var (
	ErrCrashed     = errors.New("the strategy failed while it handled the message")
	ErrReply       = errors.New("the message was handled, but the reply cannot be sent")
	ErrTimeout     = errors.New("the handler did not return before the timeout")
	ErrUnconfirmed = errors.New("the handler returned and its orders may have been sent, but the strategy exited before it replied")
)

var codes = []struct {
	err  error
	code string
}{
	{ErrUnknownStrategy, "unknown_strategy"},
	{ErrUnknownTopic, "unknown_topic"},
	{ErrPayload, "bad_payload"},
	{ErrTooLarge, "too_large"},
	{ErrFull, "full"},
	{ErrNotRunning, "not_running"},
	{ErrWarmingUp, "warming_up"},
	{ErrExpired, "expired"},
	{ErrCrashed, "crashed"},
	{ErrReply, "bad_reply"},
	{nil, "handled"},
}

// Code returns the stable name of an outcome: "handled" for nil, and "unknown" for ErrTimeout,
// ErrUnconfirmed and the errors of other packages.
func Code(err error) string {
	for _, c := range codes {
		if errors.Is(err, c.err) {
			return c.code
		}
	}
	return "unknown"
}
