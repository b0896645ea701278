package feeds

// State tells whether an order book, or a whole market data feed, is in sync with the venue. Prices
// are available only in state [Live]. The zero State is Unknown.
type State uint8

// The synchronization states of a market data feed and of an order book.
const (
	Unknown     State = iota // no state has been reported
	Down                     // disconnected, or the session has ended
	Connecting               // a connection is being established
	Syncing                  // waiting for the start of the session or a snapshot
	Live                     // known to be in sequence
	Suspect                  // a message is missing or inconsistent
	Stale                    // no known gap, but silent for too long
	Recovering               // the missing data has been requested
	Quarantined              // disabled until an operator or a timer triggers a retry
)

var stateNames = [...]string{"unknown", "down", "connecting", "syncing", "live", "suspect", "stale", "recovering", "quarantined"}

// String returns the name in lower case, such as "live".
func (s State) String() string {
	if int(s) >= len(stateNames) {
		return stateNames[Unknown]
	}
	return stateNames[s]
}

// severity ranks the states for Worse.
func (s State) severity() int {
	switch s {
	case Live:
		return 0
	case Stale:
		return 1
	case Syncing:
		return 2
	case Recovering:
		return 3
	case Suspect:
		return 4
	case Connecting:
		return 5
	case Down:
		return 6
	case Quarantined:
		return 7
	default:
		return 8
	}
}

// Worse returns the worse of s and o, in the order live, stale, syncing, recovering, suspect, connecting, down,
// quarantined, unknown.
func (s State) Worse(o State) State {
	if o.severity() > s.severity() {
		return o
	}
	return s
}
