package config

import "time"

// Orders configures the order manager of every account.
type Orders struct {
	// With `journal`, each order is synced to disk before it is sent. With `horizon`, order IDs are
	// reserved in advance and orders do not wait for the disk; this requires the dialect's
	// `mass_status` and `resend`.
	Mode string `yaml:"mode" one:"journal|horizon" change:"unjudged"`
	// Number of order IDs reserved at a time in `horizon` mode.
	Block int `yaml:"block" opt:"" min:"1" max:"65536" change:"orders"`
	// An order still unsent after this long is refused, unless it sets a shorter deadline. An exit then
	// waits. The time counts from the start of its handler, without the time for which it waits for
	// other handlers.
	TTL time.Duration `yaml:"ttl" opt:"" above:"0s" change:"orders"`
	// An order becomes UNKNOWN if the venue does not answer a request within this time.
	AnswerAfter time.Duration `yaml:"answer_after" opt:"" above:"0s" change:"orders"`
	// An open order's status is requested after this long without a report.
	QuietAfter time.Duration `yaml:"quiet_after" opt:"" above:"0s" change:"process"`
	// Number of "unknown order" replies needed to conclude that the venue does not have an order.
	AbsentNeeded int `yaml:"absent_needed" opt:"" min:"1" change:"orders"`
	// Minimum time between replies that count toward `absent_needed`.
	AbsentSpacing time.Duration `yaml:"absent_spacing" opt:"" above:"0s" change:"orders"`
	// Backoff between repeated order status requests.
	AskAgain BaseCap `yaml:"ask_again" opt:"" change:"process"`
	// Scope in which an UNKNOWN order blocks new orders, other than reduce-only ones.
	BlockUnknown string `yaml:"block_unknown" opt:"" one:"instrument|account|none" change:"orders"`
	// Write timeout after which the FIX connection is closed.
	WriteStuck time.Duration `yaml:"write_stuck" opt:"" above:"0s" change:"process"`
	// How long finished orders are remembered, to recognize duplicates and late reports.
	RetainIDs time.Duration `yaml:"retain_ids" opt:"" above:"0s" change:"unjudged"`
	// Interval at which positions are compared with the venue's. They are also compared at each
	// logon. `0s` disables both checks.
	PositionCheck time.Duration `yaml:"position_check" opt:"" min:"0s" change:"process"`
	// Leave protective stops at the venue after an operator's kill switch or a clean shutdown, and
	// place them again if the venue ends them under such a kill switch. A shutdown then also leaves
	// the resting exits that fit beside them. A failure always leaves them.
	KeepStops bool `yaml:"keep_stops" opt:"" change:"unjudged"`
}

// BaseCap is an exponential backoff with full jitter.
type BaseCap struct {
	// Upper bound of the first random delay. The bound doubles with each attempt.
	Base time.Duration `yaml:"base" above:"0s"`
	// Maximum delay.
	Cap time.Duration `yaml:"cap" above:"0s"`
}

func defaultOrders() Orders {
	return Orders{
		Block: 1024, TTL: time.Second, AnswerAfter: 2 * time.Second, QuietAfter: 30 * time.Second,
		AbsentNeeded: 2, AbsentSpacing: 2 * time.Second, AskAgain: BaseCap{time.Second, 30 * time.Second},
		BlockUnknown: "instrument", WriteStuck: 250 * time.Millisecond, RetainIDs: 168 * time.Hour,
		PositionCheck: 30 * time.Second, KeepStops: true,
	}
}
