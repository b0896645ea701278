package mailbox

// Tap makes Take call f with the number of messages it has put in the buffer, if any, before
// returning. f never runs concurrently with Hold, so it can record messages for other goroutines to
// read under Hold. f must be fast and must not panic or call the mailbox.
func Tap[M any](f func(taken int)) Option[M] { return func(b *Box[M]) { b.tap = f } }

// Hold calls f while Take and Tap callbacks are locked out. It does not wait for the consumer to
// finish handling a message. f must be fast, must not panic and may call no mailbox method except
// Offer.
func (b *Box[M]) Hold(f func()) {
	b.lockConsumer()
	f()
	b.unlockConsumer()
}

// Taken returns the total number of messages taken. It is cheaper than Stats but not atomic across
// lanes.
func (b *Box[M]) Taken() uint64 {
	n := uint64(0)
	for _, l := range b.lanes {
		if l != nil {
			n += l.taken.Load()
		}
	}
	return n
}
