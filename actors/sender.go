package actors

// Sender identifies the origin of a message, both to its receiver and in dead letters. Pass a
// handler's *Context, a worker function's [Outside] handle, or the result of [Traced].
type Sender interface{ sending() *header }

// Traced returns a Sender whose messages carry the trace t. The first argument is the original
// sender, or nil if the caller is not an actor. The trace propagates to messages that the receiving
// handler sends with TellFrom. Traced allocates; TellTraced and Context.SetTrace avoid that.
func Traced(from Sender, t Trace) Sender {
	s := &header{trace: t}
	if from != nil {
		s.from = from.sending().from
	}
	return s
}

// sending implements Sender.
func (s *header) sending() *header { return s }

func (c *Context[M]) sending() *header {
	if t := c.Trace(); t.Sampled() {
		return tracedHeader(c.cell.life, t)
	}
	return &c.cell.origin
}

func (o Outside) sending() *header { return &o.w.origin }

// Sender returns the name and run number of the current message's sender, or "" and 0 if unknown.
// For a reply this is the actor that was asked, and for a [Down] notification it is the actor that
// ended.
func (c *Context[M]) Sender() (Name, Epoch) {
	if s := *c.cell.current; s != nil && s.from != nil {
		return s.from.name, s.from.epoch
	}
	return "", 0
}

// TellFrom is like Tell but identifies the sender and passes on its trace, as TellTraced does.
func (r Ref[M]) TellFrom(from Sender, m M) error {
	if r.port == nil {
		return ErrUnknown
	}
	if r.port.cell.barred.Load() {
		return r.port.cell.barrier()
	}
	return r.port.send(m, from.sending())
}

// TellFrom is like Tell but identifies the sender.
func (a Address[M]) TellFrom(from Sender, m M) error {
	return a.send(&m, from.sending())
}
