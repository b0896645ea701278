package advice

// The kinds of problems that also cause warnings. Their values are those of package telemetry.
const (
	Unprotected   Kind = "unprotected"
	Mismatch      Kind = "mismatch"
	UnknownOrder  Kind = "unknown_order"
	ExitWaiting   Kind = "exit_waiting"
	Removed       Kind = "removed"
	Banned        Kind = "banned"
	SessionLost   Kind = "session_lost"
	GateClosed    Kind = "gate_closed"
	OrdersRefused Kind = "orders_refused"
	StrategyDown  Kind = "strategy_down"
	GaveUp        Kind = "gave_up"
	LimitsDiffer  Kind = "limits_differ"
)

// The other alerts that also cause warnings.
const (
	NodeDown             Kind = "FailshutNodeDown"
	Untraded             Kind = "FailshutAccountUntraded"
	Takeover             Kind = "FailshutTakeover"
	NoStandby            Kind = "FailshutNoStandby"
	OutOfSync            Kind = "FailshutStandbyOutOfSync"
	DiskFilling          Kind = "FailshutDiskFilling"
	CertificateExpiring  Kind = "FailshutCertificateExpiring"
	NotificationsFailing Kind = "FailshutNotificationsFailing"
	CallsFailing         Kind = "FailshutCallsFailing"
)

// The incidents that have no alert of their own.
const (
	KillSwitch    Kind = "kill_switch"
	CrashStop     Kind = "crash_stop"
	FillStop      Kind = "fill_stop"
	Yielded       Kind = "yielded"
	AlertsUnknown Kind = "alerts_unknown"
)

// The kinds of steps that replace that of a problem.
const (
	LargestUser Kind = "largest_user"
	StopInWay   Kind = "stop_in_way"
	StopsLeft   Kind = "stops_left"
	Transfer    Kind = "transfer"
	Overdrawn   Kind = "overdrawn"
)

// The kinds that are only warnings in a status.
const (
	AwaitsFence     Kind = "awaits_fence"
	BadOverrides    Kind = "bad_overrides"
	BuildDiffers    Kind = "build_differs"
	ConfigDiffers   Kind = "config_differs"
	Crashed         Kind = "crashed"
	HeldCancels     Kind = "held_cancels"
	IdleAccount     Kind = "idle_account"
	MovedMember     Kind = "moved_member"
	NoSpareVoter    Kind = "no_spare_voter"
	NotRecorded     Kind = "not_recorded"
	OlderMembers    Kind = "older_members"
	PastData        Kind = "past_data"
	SplitAccounts   Kind = "split_accounts"
	StaysUnfit      Kind = "stays_unfit"
	TokensDiffer    Kind = "tokens_differ"
	UnassignedStop  Kind = "unassigned_stop"
	Unconfirmed     Kind = "unconfirmed"
	UnfitStandby    Kind = "unfit_standby"
	Unlisted        Kind = "unlisted"
	Unmanaged       Kind = "unmanaged"
	Unowned         Kind = "unowned"
	Unverified      Kind = "unverified"
	VenueRefuses    Kind = "venue_refuses"
	UnsettledOrders Kind = "unsettled_orders"
)

// Causes that are not reason codes.
const (
	// Of UnknownOrder.
	Abandoned = "abandoned" // the venue does not find it
	Denied    = "denied"    // the venue cannot be asked

	// Of KillSwitch. Its argument trip is needed if the scope has a kill switch with another cause.
	Firm            = "firm"
	Loss            = "loss"
	UnexpectedOrder = "unexpected_order"
	TakenOver       = "taken_over"
	Restored        = "restored"
	ClusterRestored = "cluster_restored"
	Incomplete      = "incomplete" // the venue has an order that the journal lacks
	Repaired        = "repaired"
	Suspended       = "suspended"
	StateReplaced   = "state_replaced" // a suspension after a restore or takeover

	// Of FillStop.
	ExitsEnded = "exits_ended" // an operator has stopped the strategy too

	// Of SessionLost.
	Sequence         = "sequence"
	DropCopySequence = "drop_copy_sequence"
	LoggedOut        = "logged_out" // by a FIX venue, for another reason

	// Of MovedMember.
	Voter = "voter"

	// Of NoSpareVoter.
	AllUp = "all_up"

	// Of Removed.
	NoEntry   = "no_entry"   // the config file lacks the strategy
	NoAccount = "no_account" // or its entry lacks the account
)
