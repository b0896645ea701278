package risk

// Fallen reports that a component the gates depend on, such as the journal, cluster or lease
// holder, is down. Every gate is CLOSED immediately with reason why, until Fallen is called with
// "". It is meant for an observer of the supervision tree and is safe for concurrent use.
func (e *Engine) Fallen(why Code) {
	if why == "" {
		e.fallen.Store(nil)
		return
	}
	e.fallen.Store(&why)
}
