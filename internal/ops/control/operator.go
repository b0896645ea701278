package control

import (
	"context"
	"time"

	"github.com/failshut/failshut/internal/ops/api"
)

// Schemas of the responses to the requests below.
const (
	StrategiesSchema = "failshut.strategies/1"
	StrategySchema   = "failshut.strategy/1"
	CancelSchema     = "failshut.orders.cancel/1"
	FlattenSchema    = "failshut.flatten/1"
)

// Operation holds the fields that the requests below share.
type Operation struct {
	Reason string `json:"reason"`
	By     string `json:"by"`

	Target string `json:"-"` // the strategy or order in the URL path
	Who    string `json:"-"`
}

func (o *Operation) bind(m mutation) error {
	o.Target, o.Who = m.pathID, m.id.name
	return needReason(o.Reason, "this change")
}

// StopRequest asks to stop a strategy on every node.
type StopRequest struct {
	Operation
	WaitMS int64 `json:"wait_ms"` // how long to wait for its orders to end
}

// ParamsRequest asks to change a strategy's parameters.
type ParamsRequest struct {
	Operation
	Params string `json:"params"` // a YAML mapping
	Clear  bool   `json:"clear"`  // return to the config file's parameters

	KeepState *bool `json:"keep_state,omitempty"` // see KeepsState
	DryRun    bool  `json:"dry_run,omitempty"`
}

// KeepsState reports whether the strategy continues from its saved state, which is the default.
func (r ParamsRequest) KeepsState() bool { return r.KeepState == nil || *r.KeepState }

// ReloadSchema identifies the response to a ReloadRequest.
const ReloadSchema = "failshut.strategy.reload/1"

// ReloadCheckWait bounds the checks that precede a reload.
const ReloadCheckWait = time.Minute

// ReloadRequest asks to switch a strategy to the installed build. It cannot name a file.
type ReloadRequest struct {
	Operation
	DryRun bool   `json:"dry_run"`
	Build  string `json:"build"`   // if set, the request fails unless this build is installed
	WaitMS int64  `json:"wait_ms"` // how long to wait for the new build to start
}

// CancelRequest asks to cancel one order.
type CancelRequest struct {
	Operation
	Account string `json:"account"` // required if the order ID is ambiguous
	WaitMS  int64  `json:"wait_ms"` // how long to wait for the order to end
}

// FlattenRequest asks to close the positions in a scope.
type FlattenRequest struct {
	Operation
	Scope  string `json:"scope"`
	WaitMS int64  `json:"wait_ms"` // how long to keep sending orders
}

// Operator is the part of a Node that runs strategies. A false result means that the work is
// unfinished.
type Operator interface {
	Strategies() api.Strategies
	StopStrategy(context.Context, StopRequest) (api.StrategyChange, bool, error)
	StartStrategy(context.Context, Operation) (api.StrategyChange, bool, error)
	SetParams(context.Context, ParamsRequest) (api.StrategyChange, bool, error)
	ReloadStrategy(context.Context, ReloadRequest) (api.Reload, bool, error)
	// SendMessage returns an error only if the handler was not called, because a retry of a failed
	// request runs again.
	SendMessage(context.Context, MessageRequest) (answer api.Message, handled bool, err error)
	CancelOrder(context.Context, CancelRequest) (api.Cancel, bool, error)
	Flatten(context.Context, FlattenRequest) (api.Flatten, bool, error)
}

// FeedRetrySchema identifies the response to a FeedRetryRequest.
const FeedRetrySchema = "failshut.feed.retry/1"

// FeedRetryRequest asks to end the quarantine of the node's market data feed.
type FeedRetryRequest struct {
	Reason string `json:"reason"`
	By     string `json:"by"`
	Who    string `json:"-"` // the authenticated identity, set by the server
}

func (r *FeedRetryRequest) bind(m mutation) error {
	r.Who = m.id.name
	return needReason(r.Reason, "a feed retry")
}

// SessionResetSchema identifies the response to a SessionResetRequest.
const SessionResetSchema = "failshut.session.reset/1"

// SessionResetRequest asks to reset the sequence numbers of an account's FIX session.
type SessionResetRequest struct {
	Account  string `json:"account"`
	DropCopy bool   `json:"drop_copy"` // reset the drop copy session instead of order entry
	Reason   string `json:"reason"`
	By       string `json:"by"`

	Who string `json:"-"`
}

func (r *SessionResetRequest) bind(m mutation) error {
	r.Who = m.id.name
	return needReason(r.Reason, "a FIX sequence reset")
}
