package run

import "github.com/failshut/failshut/internal/util/commit"

// urgency is when a change has to be committed.
type urgency uint8

const (
	CommitSoon         urgency = iota + 1 // within commitEvery
	CommitAfterOrders                     // at the end of the message, without delaying its orders
	CommitBeforeOrders                    // atomically with the message's orders
)

// Uncommitted is what has happened since the last commit.
type Uncommitted struct {
	Due     urgency
	Handled bool // a handler has run, so the state may have changed
	Events  int
	Replies []func(error) // wait until the commit is durable
}

func (u *Uncommitted) Need(due urgency) { u.Due = max(u.Due, due) }

// AddEvent counts an order event that the next commit acknowledges.
func (u *Uncommitted) AddEvent() {
	u.Events++
	u.Need(CommitSoon)
}

// AddReply makes reply wait for the next commit.
func (u *Uncommitted) AddReply(reply func(error)) { u.Replies = append(u.Replies, reply) }

// VersionKey is the entry that every commit of a run leaves, so it shows that an earlier run has committed.
const VersionKey = "version"

// OpeningKeys, followed by an instrument, is the key of its orders. A release without such orders takes the
// entry for the target of an instrument that it lacks, so it logs and deletes it. The orders therefore cannot
// return after that release has run the strategy. Another format needs another key.
const OpeningKeys = commit.Targets + "orders in "
