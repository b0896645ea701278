package risk

// Fallen notifies the engine that a component needed for trading, such as the journal, the cluster
// or the [Holder], is down. New orders are immediately refused on every account, with the given
// code as the reason, until Fallen is called with an empty code. It is meant for an observer of the
// supervision tree and is safe for concurrent use.
func (e *Engine) Fallen(why Code) {
	if why == "" {
		e.fallen.Store(nil)
		return
	}
	e.fallen.Store(&why)
}
