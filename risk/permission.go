package risk

// Permission is a node's trading lease: a time-limited right to trade, which stops a node that has
// lost contact with the cluster. Orders are refused once the wall clock or the monotonic clock
// reaches the Until field.
//
// The node gets a new lease each time its renewal request comes back through the replicated log.
// The lease period is measured from when the request was sent. A Permission is immutable.
type Permission struct {
	Incarnation uint64
	Term        uint64
	Until       Reading
}

// valid reports whether the lease is unexpired. A nil or zero lease is invalid.
func (p *Permission) valid(now Reading) bool {
	return p != nil && p.Incarnation > 0 && p.Term > 0 && now.Mono < p.Until.Mono && now.Wall < p.Until.Wall
}

// ended returns a revoked copy of p, or nil if p is nil. It keeps the deadline, so that live orders
// are cancelled no sooner than after a normal expiry.
func (p *Permission) ended() *Permission {
	if p == nil {
		return nil
	}
	return &Permission{Until: p.Until}
}

// Reasons why a venue takes no orders from an account. See [Deps.Suspended].
const (
	CodeKeyRefused Code = "KEY_REFUSED" // the venue refuses the API key, or its permission to trade
	CodeBanned     Code = "BANNED"      // the venue has paused all requests because of a rate limit

	CodeWrongAccount Code = "WRONG_ACCOUNT" // the config or key leads to another account than the journal's
)

// Reasons for a node-local mode. packLocal combines a mode and a reason into one atomic word.
const (
	localUnknown = iota
	localJournalDead
	localJournalCorrupt
	localDiskFull
	localDiskSlow
	localDiskStuck
	localSessionDown
	localReconciling
	localUnknownOrders
	localDifference
	localClockJump
	localStopping
	localFatal
	localPermission
	localStale
	localNoHolder
	localElsewhere
	localConfigDiffers
	localMoving
	localKeyRefused
	localBanned
	localWrongAccount
	localNone
)

var localCodes = [...]Code{
	localUnknown: CodeJournalUnknown, localJournalDead: CodeJournalDead, localJournalCorrupt: CodeJournalCorrupt,
	localDiskFull: CodeDiskFull, localDiskSlow: CodeDiskSlow, localDiskStuck: CodeDiskStuck,
	localSessionDown: CodeSessionDown, localReconciling: CodeReconciling, localUnknownOrders: CodeUnknownOrders,
	localDifference: CodeDifference, localClockJump: CodeClockJump, localStopping: CodeStopping, localFatal: CodeDigest,
	localPermission: CodeNoPermission, localStale: CodeStaleIncarnation, localNoHolder: CodeHolderSilent, localElsewhere: CodeNoAccount, localNone: "",
	localConfigDiffers: CodeConfigDiffers, localMoving: CodeMoving,
	localKeyRefused: CodeKeyRefused, localBanned: CodeBanned, localWrongAccount: CodeWrongAccount,
}

func packLocal(m Mode, reason int) uint32 { return uint32(m) | uint32(reason)<<8 }

// unpackLocal reverses packLocal. Zero decodes as CLOSED with the journal state unknown.
func unpackLocal(w uint32) (Mode, Code) {
	reason := int(w >> 8)
	if reason >= len(localCodes) {
		return Closed, CodeInvalid
	}
	return Mode(w & 0xff), localCodes[reason]
}
