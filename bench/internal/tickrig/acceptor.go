package tickrig

import (
	"context"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/failshut/failshut/internal/util/meter"
	"github.com/failshut/failshut/internal/wire/fix44"
	"github.com/failshut/failshut/market"
)

// CompIDs of the FIX session.
const (
	clientID = "A1"
	venueID  = "SIM"
)

// acceptor is the venue's side of a FIX 4.4 session. It records when each order arrives, and then
// acknowledges it. It cancels an immediate-or-cancel order and fills any other, so the account
// never has open orders.
type acceptor struct {
	listener *net.TCPListener
	client   string // CompID of the last logon
	seq      int    // last outbound sequence number
	position int    // shares

	mu      sync.Mutex
	arrived []int64
	conn    net.Conn
	holding bool // replies wait in unsent
	unsent  []byte
}

func newAcceptor() (*acceptor, error) {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: loopback()})
	return &acceptor{listener: listener}, err
}

// run serves one connection at a time until ctx is done.
func (a *acceptor) run(ctx context.Context) {
	defer context.AfterFunc(ctx, func() { _ = a.listener.Close() })()
	for {
		conn, err := a.listener.AcceptTCP()
		if err != nil {
			return
		}
		a.serve(ctx, conn)
		_ = conn.Close()
	}
}

func (a *acceptor) serve(ctx context.Context, conn *net.TCPConn) {
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	in, err := newStampedReader(conn)
	if err != nil {
		return
	}
	messages, buf := fix44.NewSift(in), make([]byte, fix44.MaxMessage)
	for {
		n, err := messages.Read(buf)
		if err != nil {
			return
		}
		if reply := a.answer(buf[:n], in.at); reply != nil {
			a.mu.Lock()
			a.conn, a.unsent = conn, append(a.unsent, reply...)
			a.flush()
			a.mu.Unlock()
		}
	}
}

// hold suspends or resumes the sending of replies.
func (a *acceptor) hold(on bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.holding = on
	a.flush()
}

// flush sends the replies unless they are being held. The caller holds mu.
func (a *acceptor) flush() {
	if !a.holding && len(a.unsent) > 0 {
		_, _ = a.conn.Write(a.unsent) // the next read reports a broken connection
		a.unsent = a.unsent[:0]
	}
}

// answer returns the replies to a message that arrived at the given time.
func (a *acceptor) answer(m []byte, at int64) []byte {
	type fields = map[int]string
	switch kind := fix44.Get(m, fix44.MsgType); kind {
	case fix44.MsgLogon:
		a.client = fix44.Get(m, fix44.SenderCompID)
		return a.encode(kind, fields{fix44.EncryptMethod: "0", fix44.HeartBtInt: fix44.Get(m, fix44.HeartBtInt)})
	case fix44.MsgLogout, fix44.MsgHeartbeat:
		return a.encode(kind, nil)
	case fix44.MsgTestRequest:
		return a.encode(fix44.MsgHeartbeat, fields{fix44.TestReqID: fix44.Get(m, fix44.TestReqID)})
	case fix44.MsgResendRequest: // after a move; the gap holds only session messages
		last := a.seq
		defer func() { a.seq = last }()
		from, _ := strconv.Atoi(fix44.Get(m, fix44.BeginSeqNo)) // the client is ours
		a.seq = from - 1
		return a.encode(fix44.MsgSequenceReset, fields{fix44.GapFillFlag: "Y", fix44.NewSeqNo: strconv.Itoa(last + 1)})
	case fix44.MsgOrderMassStatusRequest:
		return a.encode(fix44.MsgExecutionReport, fields{
			fix44.MassStatusReqID: fix44.Get(m, fix44.MassStatusReqID), fix44.ExecType: "I", fix44.OrdStatus: "8",
			fix44.TotNumReports: "0", fix44.LastRptRequested: "Y",
		})
	case fix44.MsgRequestForPositions:
		return a.positions(fix44.Get(m, fix44.PosReqID))
	case fix44.MsgNewOrderSingle:
		a.mu.Lock()
		a.arrived = append(a.arrived, at)
		a.mu.Unlock()
		const accepted, cancelled, immediateOrCancel = "0", "4", "3"
		ack := a.encode(fix44.MsgExecutionReport, a.report(m, accepted, fix44.Get(m, fix44.OrderQty)))
		if fix44.Get(m, fix44.TimeInForce) == immediateOrCancel {
			return append(ack, a.encode(fix44.MsgExecutionReport, a.report(m, cancelled, "0"))...)
		}
		return append(ack, a.fill(m)...)
	}
	return nil
}

// fill executes a whole order at its limit price.
func (a *acceptor) fill(order []byte) []byte {
	const filled, trade, buy = "2", "F", "1"
	qty, price, body := fix44.Get(order, fix44.OrderQty), fix44.Get(order, fix44.Price), a.report(order, filled, "0")
	body[fix44.ExecType] = trade
	body[fix44.LastQty], body[fix44.CumQty], body[fix44.LastPx], body[fix44.AvgPx] = qty, qty, price, price
	shares, _ := strconv.Atoi(qty) // the lot size is 1
	if body[fix44.Side] != buy {
		shares = -shares
	}
	a.position += shares
	return a.encode(fix44.MsgExecutionReport, body)
}

// positions answers a RequestForPositions.
func (a *acceptor) positions(request string) []byte {
	if a.position == 0 {
		return a.encode(fix44.MsgRequestForPositionsAck, map[int]string{fix44.PosReqID: request, fix44.PosReqResult: fix44.NoPositionsFound})
	}
	return a.encode(fix44.MsgPositionReport, map[int]string{
		fix44.PosReqID: request, fix44.PosReqResult: "0", fix44.TotalNumPosReports: "1", fix44.Symbol: symbol,
		fix44.SettlPrice: market.Price(bid).String(),
	},
		fix44.Field{Tag: fix44.NoPositions, Value: "1"},
		fix44.Field{Tag: fix44.PosType, Value: fix44.TotalQty},
		fix44.Field{Tag: fix44.LongQty, Value: strconv.Itoa(max(0, a.position))},
		fix44.Field{Tag: fix44.ShortQty, Value: strconv.Itoa(max(0, -a.position))})
}

// report returns the body of an ExecutionReport. state is both its ExecType and its OrdStatus.
func (a *acceptor) report(order []byte, state, leaves string) map[int]string {
	body := map[int]string{
		fix44.OrderID: "V" + fix44.Get(order, fix44.ClOrdID), fix44.ExecID: "E" + strconv.Itoa(a.seq),
		fix44.ExecType: state, fix44.OrdStatus: state, fix44.LeavesQty: leaves, fix44.CumQty: "0", fix44.AvgPx: "0",
	}
	for _, tag := range []int{fix44.ClOrdID, fix44.Symbol, fix44.Side, fix44.OrderQty, fix44.Price} {
		body[tag] = fix44.Get(order, tag)
	}
	return body
}

// encode returns the next message. The fields of a repeating group keep their order.
func (a *acceptor) encode(kind string, body map[int]string, group ...fix44.Field) []byte {
	a.seq++
	fields := []fix44.Field{
		{Tag: fix44.MsgType, Value: kind},
		{Tag: fix44.MsgSeqNum, Value: strconv.Itoa(a.seq)},
		{Tag: fix44.SenderCompID, Value: venueID},
		{Tag: fix44.TargetCompID, Value: a.client},
		{Tag: fix44.SendingTime, Value: time.Now().UTC().Format(fix44.StampLayout)},
	}
	for tag, value := range body {
		fields = append(fields, fix44.Field{Tag: tag, Value: value})
	}
	return fix44.Encode("FIX.4.4", append(fields, group...))
}

// take waits up to timeout for n orders, and removes and returns the arrival times so far.
func (a *acceptor) take(ctx context.Context, n int) (arrived []int64) {
	_ = until(ctx, func() bool { // the caller sees that orders are missing
		a.mu.Lock()
		defer a.mu.Unlock()
		arrived, a.arrived = append(arrived, a.arrived...), a.arrived[:0]
		return len(arrived) >= n
	})
	return arrived
}

// until polls a condition until it holds, ctx is done or timeout has passed.
func until(ctx context.Context, holds func() bool) error {
	return within(ctx, timeout, holds)
}

// within is until with another timeout.
func within(ctx context.Context, limit time.Duration, holds func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for !holds() {
		if err := meter.Pause(ctx, 5*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}
