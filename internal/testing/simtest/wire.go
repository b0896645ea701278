package simtest

import (
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/venues/sim"
)

// wire is one connection of a node with the venue: what was written by one side and not read by the other. It stands
// between the two as a Port, and takes everything, as a socket does.
type wire struct {
	venue   sim.Port
	session sim.SessionID
	out     []parcel            // written by the node, in order
	in      []parcel            // written by the venue, in order
	wrote   func(r sim.Request) // told what the node writes; nil: nobody is
	taken   func()              // the venue takes a logon, which ends every other connection of the session; nil: there is none
	cut     bool
	off     bool   // broken, and no logon since
	unread  bool   // somebody else has the session, and no logon since: nobody reads what is written
	conn    int    // which connection: what was written on another one is gone
	last    uint64 // number of the last message
	more    uint64 // messages that the gateway did not number
}

var _ sim.Port = (*wire)(nil)

// parcel is one message under way.
type parcel struct {
	read func()
	asks *sim.Request // of an order or a replace; nil: of neither
}

// Logon implements sim.Port.
func (w *wire) Logon(s sim.Session) error {
	w.off, w.unread = false, false
	send, conn := s.Send, w.conn
	s.Send = func(r sim.Reply) {
		if _, in := r.Body.(sim.Welcome); in && w.taken != nil {
			w.taken()
		}
		if !w.cut && conn == w.conn {
			w.in = append(w.in, parcel{read: func() { send(r) }})
		}
	}
	w.write(func() { _ = w.venue.Logon(s) }) // an error is the venue's own end, and shows in its state
	return nil
}

// Receive implements sim.Port.
func (w *wire) Receive(id sim.SessionID, r sim.Request) error {
	r.Seq += w.more
	w.last = r.Seq
	w.write(func() { _ = w.venue.Receive(id, r) }) // what became of it is in the ledger
	if !w.unread && (r.Kind == sim.NewOrder || r.Kind == sim.ReplaceOrder) {
		w.out[len(w.out)-1].asks = &r
		if w.wrote != nil {
			w.wrote(r)
		}
	}
	return nil
}

// resend is what no gateway does: an order once more, behind the last message.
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
		w.out = append(w.out, parcel{read: read})
	}
}

// echo has the venue answer behind all that was written, as a heartbeat answers a test request. It calls asked when the venue reads the
// question, and heard when the node reads the answer.
func (w *wire) echo(asked, heard func()) {
	conn := w.conn
	w.write(func() {
		asked()
		if !w.cut && conn == w.conn {
			w.in = append(w.in, parcel{read: heard})
		}
	})
}

// toVenue lets the venue read the oldest message, and reports whether there was one.
func (w *wire) toVenue() bool { return one(&w.out) }

// toNode lets the node read the oldest message.
func (w *wire) toNode() bool { return one(&w.in) }

func one(queue *[]parcel) bool {
	q := *queue
	if len(q) == 0 {
		return false
	}
	*queue = q[1:]
	q[0].read()
	return true
}

// breaks ends the connection and leaves the node alive: the venue reads the first few messages, the node too, and the rest is
// lost. Both notice.
func (w *wire) breaks(read, heard int) {
	if w.off {
		return
	}
	w.off = true
	for range read {
		w.toVenue()
	}
	w.out, w.in = nil, w.in[:min(heard, len(w.in))]
	_ = w.venue.Logout(w.session, "wire") // it says so on its end, which the node reads last
	w.conn++
}

// sever ends the connection with the node: nothing of the venue arrives any more.
func (w *wire) sever() { w.cut, w.in = true, nil }
