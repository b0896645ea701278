package actors

import "time"

// AskThen is the non-blocking form of Ask for use in handlers. The result, either the reply or one
// of Ask's errors, arrives later as a message to this actor. It is delivered exactly once, in order
// with the other messages of the [mailbox.Reports] queue. The wrap function converts the result to
// a message just before it is handled. The request fails with ErrExpired at the deadline; a zero
// deadline means Config.AskMax from now.
//
// If AskThen returns an error, nothing was sent and no result follows. It returns the errors of
// Tell, and ErrFull if this actor already has 1,024 open requests. Results still pending when the
// actor ends are discarded.
func AskThen[R, N, M any](c *Context[M], to Recipient[N], build func(ReplyTo[R]) N, deadline time.Time, wrap func(R, error) M) error {
	if !c.mayAct() {
		return ErrOutOfTurn
	}
	in := incarnationOf(c.port)
	callee, err := resolve(to)
	if err != nil {
		return err
	}
	a := &pendingAsk[R, M]{in: in, wrap: wrap}
	a.callee, a.asker, a.reply.system = &callee.cell, a, a
	a.from, a.trace, a.reply.from, a.reply.trace = in.life, c.Trace(), callee.life, c.Trace()
	until := int64(0)
	if !deadline.IsZero() {
		until = max(in.sys.Instant(deadline), 1)
	}
	if err := in.asking.add(&a.request, ofAsker); err != nil {
		return err
	}
	err = put(callee, &a.request, build(ReplyTo[R]{ask: &a.ask}), until)
	if err != nil {
		in.asking.remove(&a.request, ofAsker)
	}
	return err
}

// pendingAsk is a request whose result is delivered as a message of type M.
type pendingAsk[R, M any] struct {
	ask[R]
	in    *incarnation[M]
	wrap  func(R, error) M
	reply header
}

func (a *pendingAsk[R, M]) settled() {
	a.in.asking.remove(&a.request, ofAsker)
	a.in.post(&a.reply)
}

func (a *pendingAsk[R, M]) unpack() (M, bool) { return a.wrap(a.value, a.err), true }

// stopAsking cancels all of the actor's outgoing requests.
func (c *cell) stopAsking() {
	for _, q := range c.asking.refuse(ErrClosed, ofAsker) {
		q.giveUp()
	}
}
