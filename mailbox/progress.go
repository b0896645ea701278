package mailbox

// Progress returns a consistent snapshot of a lane's accepted and handled counts, or zeros if the
// priority lane is not configured. Callers can use it to order external work relative to the lane.
// Unlike Stats, it does not reset the high-water mark.
func (b *Box[M]) Progress(name Lane) (accepted, handled uint64) {
	l := b.lane(name)
	if l == nil {
		return 0, 0
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return l.counts.Accepted, l.taken.Load()
}
