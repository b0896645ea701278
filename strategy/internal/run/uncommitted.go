package run

// urgency is when a change has to be committed.
type urgency uint8

// The urgencies, from the least to the most. The zero value means that no commit is due.
const (
	CommitSoon         urgency = iota + 1 // with the shell's next periodic commit
	CommitAfterOrders                     // at the end of the message, without delaying its orders
	CommitBeforeOrders                    // atomically with the message's orders
)

// Uncommitted is what has happened since the last commit. The components add to it, and the shell
// reads it at the end of each message to decide whether to commit.
type Uncommitted struct {
	Due     urgency
	Handled bool          // a handler has run, so the state may have changed
	Events  int           // order events that await acknowledgement
	Replies []func(error) // wait until the commit is durable
}

// Need requests a commit with at least the given urgency.
func (u *Uncommitted) Need(due urgency) { u.Due = max(u.Due, due) }

// AddEvent counts an order event that the next commit acknowledges.
func (u *Uncommitted) AddEvent() {
	u.Events++
	u.Need(CommitSoon)
}

// AddReply makes reply wait for the next commit.
func (u *Uncommitted) AddReply(reply func(error)) { u.Replies = append(u.Replies, reply) }
