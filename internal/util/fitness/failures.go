package fitness

import "time"

// refusedAfter is how long an owner must fail to log on before that is remembered.
const refusedAfter = 2 * time.Second

// refusalLasts is how long a standby remembers that. The refusal may have ended for all nodes but
// the present owner, and only another round can show it.
const refusalLasts = 10 * time.Minute

// LeastRedial returns an owner's minimum delay after a failed logon, if the venue has refused that
// many other nodes. It stands in for the backoff that they have been through, so it is about as
// long as the refusal has lasted, up to the mean delay of a backoff that has reached its limit.
func LeastRedial(refused int, limit time.Duration) time.Duration {
	return min(limit/2, max(0, time.Duration(refused)*SettleFor-SettleFor/2))
}

// Failures holds the problems that only an owner can find: a refused logon, and strategies that do
// not start. A node that has lost the account keeps reporting them until another node succeeds. If
// all nodes fail, the account therefore visits each once, and then stays with the last, which keeps
// trying.
type Failures struct {
	refusing            time.Duration
	away                time.Duration // since this node was the owner
	refused, strategies []string
}

// Record takes this node's report on an interval in which it was the owner.
func (f *Failures) Record(own Report, d time.Duration) {
	f.strategies = own.Strategies
	f.refused = nil
	f.away = 0
	f.refusing += d
	switch {
	case len(own.Refused) == 0:
		f.refusing = 0
	case f.refusing >= refusedAfter:
		f.refused = own.Refused
	}
}

// Age takes an interval in which this node was a standby.
func (f *Failures) Age(d time.Duration) {
	f.away += d
	if f.away >= refusalLasts {
		f.ForgetLogon()
	}
}

// Forget drops the failures that another node, which has reconciled the account, has overcome.
func (f *Failures) Forget(owner Report) {
	if !owner.Offline() {
		f.ForgetLogon()
	}
	if !owner.Pending {
		f.strategies = nil
	}
}

// ForgetLogon drops a refused logon.
func (f *Failures) ForgetLogon() {
	f.refused = nil
	f.refusing = 0
}

// AddTo returns a standby's report with the failures. A venue that it cannot reach stays
// unreachable.
func (f *Failures) AddTo(r Report) Report {
	return r.With(Report{Venues: f.refused, Refused: minus(f.refused, r.Venues), Strategies: f.strategies})
}
