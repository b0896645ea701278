package fix

import "context"

// Spare is an [Engine] that a standby keeps ready. quickfixgo sleeps until the next whole second when it
// starts, which would delay every takeover. A Spare has done that, and contacts no venue. It is runtime
// plumbing. Call either Use or Close, once.
type Spare struct{ life *Life }

// NewSpare is like [NewEngine] followed by [Engine.Begin].
func NewSpare(cfg Config) (*Spare, error) {
	e, err := NewEngine(cfg)
	if err != nil {
		return nil, err
	}
	life, err := e.Begin()
	if err != nil {
		return nil, err
	}
	return &Spare{life}, nil
}

// Use returns the engine and its first run, which the caller must run as after [Engine.Begin]. nextOut
// replaces Config.NextOut.
func (s *Spare) Use(nextOut uint64) (*Engine, *Life) {
	e := s.life.e
	e.store.mu.Lock()
	defer e.store.mu.Unlock()
	e.store.out, e.store.top = int(nextOut), int(nextOut) //nolint:gosec // a reservation has 62 bits
	return e, s.life
}

// Close stops quickfixgo, which can take a second.
func (s *Spare) Close() {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	_ = s.life.Outward(ended) // it has no connection that could fail
}
