package risk

// Fallen notifies the risk engine that a component needed for trading, such as the order journal or
// the cluster, is down. The engine immediately refuses new orders on every account, with the given
// code as the reason. Call Fallen with an empty code when the component has recovered. It is meant
// for an observer of the supervision tree and is safe for concurrent use.
func (e *Engine) Fallen(why Code) {
	if why == "" {
		e.fallen.Store(nil)
		return
	}
	e.fallen.Store(&why)
}
