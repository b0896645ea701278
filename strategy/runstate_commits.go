package strategy

// urgency is when a change has to be committed.
type urgency uint8

const (
	commitSoon         urgency = iota + 1 // within commitEvery
	commitAfterOrders                     // at the end of the message, without delaying its orders
	commitBeforeOrders                    // atomically with the message's orders
)

// uncommitted is what has happened since the last commit.
type uncommitted struct {
	due     urgency
	handled bool // a handler has run, so the state may have changed
	events  int
	replies []func(error) // wait until the commit is durable
}

func (u *uncommitted) need(due urgency) { u.due = max(u.due, due) }

// addEvent counts an order event that the next commit acknowledges.
func (u *uncommitted) addEvent() {
	u.events++
	u.need(commitSoon)
}

// addReply makes reply wait for the next commit.
func (u *uncommitted) addReply(reply func(error)) { u.replies = append(u.replies, reply) }
