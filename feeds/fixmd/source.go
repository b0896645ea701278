package fixmd

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/wire/fix44"
	"github.com/failshut/failshut/internal/wire/fixsession"
	"github.com/failshut/failshut/market"
)

const (
	maxReconnect = 30 * time.Second // bound of the backoff, unless options.Reconnect is larger
	stableAfter  = time.Minute      // a session or book that lasts this long resets its backoff
)

// source keeps the session logged on, passes its messages to the feed and sends the feed's requests.
type source struct {
	options  options
	settings fixsession.Settings
	names    fix44.Symbols
}

// run is the feeds.Stream. An outage of the venue is not a failure, so it retries until ctx is done.
func (s *source) run(ctx context.Context, out actors.Outside, port *feeds.Port) error {
	log := out.Log().With("event", "feed", "session", s.settings.Sender)
	var previous error
	for bound := s.options.Reconnect; ; {
		began := out.Now()
		cause := s.session(ctx, out, port)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		closed := errors.Is(cause, fixsession.ErrHours)
		if closed || out.Now().Sub(began) >= stableAfter {
			bound = s.options.Reconnect
		}
		wait := bound - time.Duration(out.System().Rand()%uint64(bound/2+1)) //nolint:gosec // bound is positive
		if !closed {
			port.Failed(cause)
			log.Warn("market data connection failed", "err", cause, "retry_in", wait.Round(time.Millisecond))
		} else if !errors.Is(previous, fixsession.ErrHours) {
			port.Failed(nil)
			log.Info("FIX market data session is outside its hours")
		}
		if err := out.Until(ctx, out.Now().Add(wait)); err != nil {
			return err
		}
		previous, bound = cause, max(bound, 2*min(bound, maxReconnect/2))
	}
}

// session runs one connection and returns why it ended.
func (s *source) session(ctx context.Context, out actors.Outside, port *feeds.Port) error {
	conn := &fixsession.Conn{Settings: s.settings, Now: out.Now, Silent: port.Silent}
	logon, err := conn.Logon(ctx, 0)
	if err != nil {
		return err
	}
	port.Forget()
	ctx, end := context.WithCancelCause(ctx)
	var sender sync.WaitGroup
	sender.Go(func() {
		end(s.serveRequests(ctx, conn, port))
		conn.Interrupt()
	})
	end(s.deliver(ctx, conn, port, logon))
	_ = port.Deliver(ctx, feeds.Input{Kind: feeds.LineDown}) // fails only if the feed has stopped, which ends run too
	sender.Wait()
	conn.Logout()
	return context.Cause(ctx)
}

// deliver passes m and all later messages to the feed.
func (s *source) deliver(ctx context.Context, conn *fixsession.Conn, port *feeds.Port, m []byte) error {
	err := port.Deliver(ctx, feeds.Input{Kind: feeds.LineUp})
	for err == nil {
		in := feeds.Input{Kind: feeds.Garbled}
		if m != nil {
			in = feeds.Input{Kind: feeds.Packet, Data: s.redact(m)}
		}
		if err = port.Deliver(ctx, in); err == nil {
			m, err = conn.Receive()
		}
	}
	return err
}

// redact removes secrets that a message echoes, because the feed may log or record it.
func (s *source) redact(m []byte) []byte {
	if t := fix44.Get(m, fix44.MsgType); t == fix44.MsgMarketDataSnapshot || t == fix44.MsgMarketDataIncremental {
		return m
	}
	var fields []fix44.Field
	for tag, value := range fix44.Fields(m) {
		switch tag {
		case fix44.MsgType, fix44.MsgSeqNum, fix44.PossDupFlag, fix44.NewSeqNo, fix44.MDReqID, fix44.MDReqRejReason,
			fix44.RefMsgType, fix44.BusinessRejectRefID:
			fields = append(fields, fix44.Field{Tag: tag, Value: string(value)})
		case fix44.Text:
			fields = append(fields, fix44.Field{Tag: tag, Value: s.settings.Secrets.Redact(string(value))})
		}
	}
	return fix44.Encode(s.settings.Version, fields)
}

// Values of SubscriptionRequestType.
const (
	subscribe   = "1"
	unsubscribe = "2"
)

// serveRequests replaces subscription From, unless it is 0, by subscription To.
func (s *source) serveRequests(ctx context.Context, conn *fixsession.Conn, port *feeds.Port) error {
	for {
		o, err := port.Next(ctx)
		if err == nil && o.From != 0 {
			err = conn.Send(fix44.MsgMarketDataRequest, s.request(unsubscribe, o.From, o.Instrument.Symbol())...)
		}
		if err == nil {
			err = conn.Send(fix44.MsgMarketDataRequest, s.request(subscribe, o.To, o.Instrument.Symbol())...)
		}
		if err != nil {
			return err
		}
	}
}

// request returns the body of a MarketDataRequest for one symbol.
func (s *source) request(kind string, id uint64, symbol market.Symbol) (body []fix44.Field) {
	add := func(tag int, value string) { body = append(body, fix44.Field{Tag: tag, Value: value}) }
	updates, types := "0", []string{entryBid, entryOffer}
	if s.options.Updates == incremental {
		if updates = "1"; s.options.Trades {
			types = append(types, entryTrade)
		}
	}
	add(fix44.MDReqID, strconv.FormatUint(id, 10))
	add(fix44.SubscriptionRequestType, kind)
	add(fix44.MarketDepth, strconv.Itoa(s.options.Depth))
	add(fix44.MDUpdateType, updates)
	add(fix44.NoMDEntryTypes, strconv.Itoa(len(types)))
	for _, t := range types {
		add(fix44.MDEntryType, t)
	}
	add(fix44.NoRelatedSym, "1")
	add(fix44.Symbol, s.names.Theirs(symbol)) // last, so that custom instrument tags join this entry
	return body
}
