package simtest

import (
	"slices"

	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/venues/sim"
)

// wire simulates a socket between node and venue as two queues of unread messages.
type wire struct {
	venue   sim.Port
	session sim.SessionID
	out     []packet            // written by the node, in order
	in      []packet            // written by the venue, in order
	wrote   func(r sim.Request) // optional; called for each order or replace sent
	taken   func()              // optional; called when the venue accepts a logon
	cut     bool
	off     bool   // disconnected until the next logon
	unread  bool   // another node took the session, so writes are discarded
	conn    int    // connection number; replies to earlier connections are dropped
	last    uint64 // last sequence number sent
	more    uint64 // extra messages inserted by resend
}

var _ sim.Port = (*wire)(nil)

// packet is a message in flight.
type packet struct {
	read func()
	asks *sim.Request // set only for orders and replaces
	ends bool         // it tells the node that the connection has ended
}

// Logon implements sim.Port.
func (w *wire) Logon(s sim.Session) error {
	w.off, w.unread = false, false
	send, conn := s.Send, w.conn
	s.Send = func(r sim.Reply) {
		if _, in := r.Body.(sim.Welcome); in && w.taken != nil {
			w.taken()
		}
		if _, ends := r.Body.(sim.Cut); !w.cut && conn == w.conn {
			w.in = append(w.in, packet{read: func() { send(r) }, ends: ends})
		}
	}
	w.write(func() { _ = w.venue.Logon(s) }) // errors are reported by Venue.Err
	return nil
}

// Receive implements sim.Port.
func (w *wire) Receive(id sim.SessionID, r sim.Request) error {
	r.Seq += w.more
	w.last = r.Seq
	w.write(func() { _ = w.venue.Receive(id, r) }) // the ledger records the outcome
	if !w.unread && (r.Kind == sim.NewOrder || r.Kind == sim.ReplaceOrder) {
		w.out[len(w.out)-1].asks = &r
		if w.wrote != nil {
			w.wrote(r)
		}
	}
	return nil
}

// resend sends an order again with a new sequence number, for Defect.Resend.
func (w *wire) resend(n orders.New) {
	w.more++
	r := sim.Request{
		Kind: sim.NewOrder, Seq: w.last + 1, ClOrdID: n.ID, Symbol: n.Instrument.Symbol(), Side: n.Side, Type: n.Type, TIF: n.TIF,
		Qty: n.Qty, Price: n.Price,
	}
	w.last++
	w.write(func() { _ = w.venue.Receive(w.session, r) })
}

// Logout implements sim.Port.
func (w *wire) Logout(id sim.SessionID, why string) error {
	w.write(func() { _ = w.venue.Logout(id, why) })
	return nil
}

func (w *wire) write(read func()) {
	if !w.unread {
		w.out = append(w.out, packet{read: read})
	}
}

// echo simulates a FIX test request, queued after all earlier messages. It calls asked when the
// venue reads it and heard when the node reads the reply.
func (w *wire) echo(asked, heard func()) {
	conn := w.conn
	w.write(func() {
		asked()
		if !w.cut && conn == w.conn {
			w.in = append(w.in, packet{read: heard})
		}
	})
}

// toVenue lets the venue read the oldest message, and reports whether there was one.
func (w *wire) toVenue() bool { return one(&w.out) }

// toNode lets the node read the oldest message.
func (w *wire) toNode() bool { return one(&w.in) }

func one(queue *[]packet) bool {
	q := *queue
	if len(q) == 0 {
		return false
	}
	*queue = q[1:]
	q[0].read()
	return true
}

// disconnect drops the connection. The venue still receives up to read messages and the node up to
// heard messages; the rest are lost.
func (w *wire) disconnect(read, heard int) {
	if w.off {
		return
	}
	w.off = true
	for range read {
		w.toVenue()
	}
	heard = min(heard, len(w.in))
	ends := slices.DeleteFunc(w.in[heard:], func(p packet) bool { return !p.ends }) // the venue may have hung up first
	w.out, w.in = nil, append(w.in[:heard], ends...)
	_ = w.venue.Logout(w.session, "wire") // the node reads this logout last
	w.conn++
}

// sever stops all delivery to the node.
func (w *wire) sever() { w.cut, w.in = true, nil }
