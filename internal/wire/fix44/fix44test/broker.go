package fix44test

import (
	"bufio"
	"cmp"
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// Message maps the tags of a received message to their values.
type Message map[int]string

// Order is an order at a Broker.
type Order struct {
	ClOrdID, OrderID, Symbol, Side, Price, Status string
	StopPrice, TIF                                string
	Qty, Cum                                      int

	filledAt string
}

func (o *Order) working() bool {
	return o.Status == "0" || o.Status == "A" || o.Status == "3" && o.TIF == "1" // a GTC order outlasts the day
}

// Broker is a scripted FIX broker for one session on loopback. It shares no code with the client or
// the simulated exchange, and fails the test on a FIX 4.4 message that violates the dictionary. By
// default it fills every order at once. After Listen, use its fields and methods only inside Do.
type Broker struct {
	TLS         *tls.Config
	DropCopy    *Broker                  // serves the CompID that starts with COPY, and repeats each order event
	Pending     bool                     // orders stay pending, without an OrderID
	Forget      bool                     // finished orders are reported as unknown
	NoStatus    bool                     // order status and mass status requests are rejected as unsupported
	NoPositions bool                     // position requests are rejected
	Hedging     bool                     // a position request lists each filled order as a ticket
	Rests       func(o *Order) bool      // selects the new orders that are not filled at once
	NewOrderIDs bool                     // a replace changes the OrderID, and a request with an earlier one fails
	Calculated  bool                     // a Calculated report (39=B) follows each fill
	ListAll     bool                     // a mass status includes finished orders
	EmptyReject string                   // Text of a BusinessMessageReject that replaces an empty mass status
	NoResend    bool                     // a ResendRequest gets only gap fills
	NoReset     bool                     // a Logon is refused if it asks for a reset or its number is below Expected
	Offline     bool                     // a Logon gets no answer, and its connection is closed
	Snapshot    string                   // body of the answer to a market data subscription, from NoMDEntries on; "" sends none
	Rewrite     func(text string) string // edits a message, from 35= on, with | for SOH; "" drops it

	Seq, ExecID int // the last ones used
	Expected    int // above every sequence number of the client
	Received    map[string][]Message
	Positions   map[string]int

	t     testing.TB
	mu    sync.Mutex
	conn  net.Conn
	logon Message

	tickets []ticket

	orders []*Order
	sent   map[int]string // execution reports by sequence number
}

// Listen serves until the test ends and returns the address. The client must stop before then.
func (b *Broker) Listen(t testing.TB) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if b.TLS != nil {
		l = tls.NewListener(l, b.TLS)
	}
	for s := b; s != nil; s = s.DropCopy {
		s.t, s.Received, s.Positions, s.sent = t, map[string][]Message{}, map[string]int{}, map[int]string{}
	}
	var running sync.WaitGroup
	running.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			if b.DropCopy == nil {
				b.serve(conn)
			} else {
				running.Go(func() { b.serve(conn) })
			}
		}
	})
	t.Cleanup(func() {
		_ = l.Close()
		b.Do(b.Disconnect)
		running.Wait()
	})
	return l.Addr().String()
}

// Do runs f while the broker handles no message.
func (b *Broker) Do(f func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	f()
}

// Disconnect closes the connection without a Logout.
func (b *Broker) Disconnect() {
	if b.conn != nil {
		_ = b.conn.Close()
		b.conn = nil
	}
}

func (b *Broker) serve(conn net.Conn) {
	defer func() { _ = conn.Close() }()
	r, m := bufio.NewReader(conn), Message{}
	var raw []byte
	for field, err := r.ReadString(1); err == nil; field, err = r.ReadString(1) {
		tag, value, _ := strings.Cut(field[:len(field)-1], "=")
		raw, m[atoi(tag)] = append(raw, field...), value
		if tag != "10" {
			continue
		}
		if err := Validate(raw); err != nil && m[8] == "FIX.4.4" {
			b.t.Error(err)
		}
		s := b
		if b.DropCopy != nil && strings.HasPrefix(m[49], "COPY") {
			s = b.DropCopy
		}
		s.Do(func() {
			if m[35] == "A" {
				s.conn, s.logon = conn, m
			}
			if s.Offline {
				s.Disconnect()
			}
			if s.conn == conn {
				s.Received[m[35]] = append(s.Received[m[35]], m)
				s.session(m)
			}
		})
		raw, m = nil, Message{}
	}
}

func atoi(s string) int { n, _ := strconv.Atoi(s); return n }

// refusal returns why a Logon is refused, or "".
func (b *Broker) refusal(logon Message) string {
	switch {
	case !b.NoReset:
	case logon[141] == "Y":
		return "ResetSeqNumFlag is not supported"
	case atoi(logon[34]) < b.Expected:
		return fmt.Sprintf("MsgSeqNum too low, expecting %d but received %s", b.Expected, logon[34])
	}
	return ""
}

func (b *Broker) session(m Message) {
	if why := b.refusal(m); m[35] == "A" && why != "" {
		b.Send("5", "58="+why+"|")
		b.Disconnect()
		return
	}
	expected := b.Expected
	b.Expected = max(expected, atoi(m[34])+1)
	switch m[35] {
	case "A":
		if m[141] == "Y" {
			b.Seq = 0
		}
		b.Send("A", "98=0|108="+m[108]+"|141="+cmp.Or(m[141], "N")+"|")
		if b.NoReset && expected > 0 && atoi(m[34]) > expected {
			b.Send("2", fmt.Sprintf("7=%d|16=0|", expected))
		}
	case "1":
		b.Send("0", "112="+m[112]+"|")
	case "2":
		const again = "43=Y|122=20260105-14:30:00|"
		for seq := atoi(m[7]); seq <= b.Seq; seq++ {
			if body, ok := b.sent[seq]; ok && !b.NoResend {
				b.write(seq, "8", again+body)
			} else {
				b.write(seq, "4", fmt.Sprintf("%s123=Y|36=%d|", again, seq+1))
			}
		}
	case "5":
		b.Send("5", "")
		b.Disconnect()
	default:
		b.application(m)
	}
}

// Send sends a message under the next sequence number. Each field of body ends with |.
func (b *Broker) Send(msgType, body string) {
	b.Seq++
	delete(b.sent, b.Seq)
	if msgType == "8" {
		b.sent[b.Seq] = body
		if c := b.DropCopy; c != nil && !strings.Contains(body, "|150=I|") {
			c.Do(func() { c.Send(msgType, body) })
		}
	}
	b.write(b.Seq, msgType, body)
}

func (b *Broker) write(seq int, msgType, body string) {
	// The client does not check SendingTime against its clock.
	text := fmt.Sprintf("35=%s|49=%s|56=%s|34=%d|52=20260105-14:30:00|%s", msgType, b.logon[56], b.logon[49], seq, body)
	if b.Rewrite != nil {
		text = b.Rewrite(text)
	}
	if b.conn == nil || text == "" {
		return
	}
	text = strings.ReplaceAll(fmt.Sprintf("8=%s|9=%d|%s", b.logon[8], len(text), text), "|", "\x01")
	var sum byte
	for _, c := range []byte(text) {
		sum += c
	}
	_, _ = fmt.Fprintf(b.conn, "%s10=%03d\x01", text, sum) // the client asks again after a disconnect
}

const noOrder = "37=NONE|39=8|17=0|150=I|55=ACME|54=1|14=0|151=0|6=0|"

func (b *Broker) application(m Message) {
	o := b.find(cmp.Or(m[41], m[11]))
	if o != nil && b.NewOrderIDs && m[37] != o.OrderID {
		o = nil
	}
	switch {
	case m[35] == "D":
		b.Enter(&Order{
			ClOrdID: m[11], OrderID: strconv.Itoa(len(b.orders) + 1), Symbol: m[55], Side: m[54], Price: m[44], Qty: atoi(m[38]),
			StopPrice: m[99], TIF: m[59],
		})
	case m[35] == "F" && o != nil && o.working():
		o.Status = "4"
		cancelled := *o
		cancelled.ClOrdID = m[11]
		b.report(&cancelled, "4", "41="+o.ClOrdID+"|")
	case m[35] == "F":
		b.Send("9", fmt.Sprintf("37=NONE|11=%s|41=%s|39=8|434=1|102=1|", m[11], m[41]))
	case m[35] == "G" && o != nil && o.working():
		if o.ClOrdID, o.Price, o.StopPrice, o.Qty = m[11], m[44], m[99], atoi(m[38]); b.NewOrderIDs {
			o.OrderID += "r"
		}
		b.report(o, "5", "41="+m[41]+"|")
	case m[35] == "G":
		b.Send("9", fmt.Sprintf("37=NONE|11=%s|41=%s|39=8|434=2|102=1|", m[11], m[41]))
	case m[35] == "V" && m[263] == "1" && b.Snapshot != "":
		b.Send("W", "262="+m[262]+"|55="+m[55]+"|"+b.Snapshot)
	case m[35] == "q":
		b.Send("r", "37=NONE|11="+m[11]+"|530=7|531=0|532=0|")
	case m[35] == "H" && b.NoStatus:
		b.Send("3", "45="+m[34]+"|373=11|")
	case m[35] == "AF" && b.NoStatus:
		b.Send("j", "45="+m[34]+"|372=AF|380=3|")
	case m[35] == "H" && o != nil:
		b.report(o, "I", "")
	case m[35] == "H":
		b.Send("8", noOrder+"103=5|11="+m[11]+"|")
	case m[35] == "AF":
		b.listOrders(m[584], m[34])
	case m[35] == "AN" && b.NoPositions:
		b.Send("j", "45="+m[34]+"|372=AN|380=3|")
	case m[35] == "AN":
		b.listPositions(m[710])
	}
}

func (b *Broker) find(id string) *Order {
	for _, o := range b.orders {
		if o.ClOrdID == id && (o.working() || !b.Forget) {
			return o
		}
	}
	return nil
}

// Enter takes an order as if it had been entered through any channel, and reports on it.
func (b *Broker) Enter(o *Order) {
	b.orders = append(b.orders, o)
	if b.Pending {
		o.OrderID, o.Status = "NONE", "A"
		b.report(o, "A", "")
		return
	}
	o.Status = "0"
	b.report(o, "0", "")
	if b.Rests == nil || !b.Rests(o) {
		b.Fill(o)
	}
}

// Working returns the orders that can still execute.
func (b *Broker) Working() []*Order {
	return slices.DeleteFunc(slices.Clone(b.orders), func(o *Order) bool { return !o.working() })
}

// Announce gives o an OrdStatus and sends an unsolicited report of the given ExecType.
func (b *Broker) Announce(o *Order, execType, status string) {
	o.Status = status
	b.report(o, execType, "")
}

// Fill executes o in full at its limit price, or else at its stop price.
func (b *Broker) Fill(o *Order) {
	o.Price = cmp.Or(o.Price, o.StopPrice)
	b.FillAt(o, o.Price)
}

// FillAt executes o in full at a price.
func (b *Broker) FillAt(o *Order, price string) {
	o.filledAt = price
	o.Status, o.Cum = "2", o.Qty
	filled := ticket{o.Symbol, o.Qty}
	if o.Side != "1" {
		filled.qty = -o.Qty
	}
	b.Positions[o.Symbol] += filled.qty
	b.tickets = append(b.tickets, filled)
	b.report(o, "F", fmt.Sprintf("32=%d|31=%s|", o.Qty, price))
	if b.Calculated {
		b.Announce(o, "B", "B")
	}
}

func (b *Broker) report(o *Order, execType, more string) {
	execID, leaves, average := 0, 0, "0"
	if execType != "I" {
		b.ExecID++
		execID = b.ExecID
	}
	if o.working() {
		leaves = o.Qty
	}
	if o.StopPrice != "" {
		more += "99=" + o.StopPrice + "|"
	}
	if o.Cum > 0 {
		average = cmp.Or(o.filledAt, o.Price)
	}
	b.Send("8", fmt.Sprintf("37=%s|11=%s|17=%d|150=%s|39=%s|55=%s|54=%s|38=%d|44=%s|14=%d|151=%d|6=%s|%s",
		o.OrderID, o.ClOrdID, execID, execType, o.Status, o.Symbol, o.Side, o.Qty, o.Price, o.Cum, leaves, average, more))
}

func (b *Broker) listOrders(request, seq string) {
	working := b.Working()
	if b.ListAll {
		working = b.orders
	}
	if len(working) == 0 && b.EmptyReject != "" {
		b.Send("j", "45="+seq+"|379="+request+"|380=0|58="+b.EmptyReject+"|")
	} else if len(working) == 0 {
		b.Send("8", noOrder+"584="+request+"|911=0|912=Y|")
	}
	for i, o := range working {
		last := "N"
		if i == len(working)-1 {
			last = "Y"
		}
		b.report(o, "I", fmt.Sprintf("584=%s|911=%d|912=%s|", request, len(working), last))
	}
}

type ticket struct {
	symbol string
	qty    int // negative if short
}

func (b *Broker) listPositions(request string) {
	rows := b.tickets
	if !b.Hedging {
		rows = nil
		for symbol, qty := range b.Positions {
			rows = append(rows, ticket{symbol, qty})
		}
	}
	if len(rows) == 0 {
		b.Send("AO", "721=1|710="+request+"|728=2|729=0|")
		return
	}
	b.Send("AO", fmt.Sprintf("721=1|710=%s|727=%d|728=0|729=0|", request, len(rows)))
	for _, row := range rows {
		b.Send("AP", fmt.Sprintf("721=1|710=%s|728=0|55=%s|730=100|702=2|703=FIN|704=%d|705=%d|703=SOD|704=0|705=0|",
			request, row.symbol, max(row.qty, 0), max(-row.qty, 0)))
	}
}
