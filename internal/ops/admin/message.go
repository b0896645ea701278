package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/util/outside"
	"github.com/failshut/failshut/supervision"
)

// messageWait is the default time that a sender waits for the handler.
const messageWait = 5 * time.Second

// SendMessage delivers a message to a strategy on this node, and waits for its handler.
func (svc *Service) SendMessage(ctx context.Context, r control.MessageRequest) (api.Message, bool, error) {
	wait := messageWait
	if r.WaitMS != 0 {
		var err error
		if wait, err = waitOf(r.WaitMS); err != nil {
			return api.Message{}, false, err
		}
	}
	if len(svc.accountsOf(r.Target)) == 0 {
		return api.Message{}, false, unknownStrategy(r.Target)
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	reply, err := svc.n.Send(ctx, r.Target, outside.Message{Topic: r.Topic, Payload: r.Payload(), Sender: r.Who})
	if p := svc.notDelivered(r.Target, err); p != nil {
		return api.Message{}, false, p
	}
	a := api.Message{
		Schema: control.MessageSchema, Name: r.Target, Node: svc.self(), Topic: r.Topic,
		Outcome: outside.Code(err), Reply: reply.Payload,
	}
	if err != nil {
		a.Error = new(err.Error())
	}
	return a, err == nil, nil
}

// notDelivered returns the Problem for a message that the strategy has not seen, and otherwise nil.
func (svc *Service) notDelivered(strategy string, err error) *control.Problem {
	if errors.Is(err, outside.ErrUnknownStrategy) { // no node owns its account
		err = outside.ErrNotRunning
	}
	p := control.Precondition(strings.ToUpper(outside.Code(err)), "strategy %s did not get the message: %v", strategy, err)
	switch {
	case errors.Is(err, outside.ErrUnknownTopic), errors.Is(err, outside.ErrPayload):
		p.Status, p.Exit = http.StatusBadRequest, 2
	case errors.Is(err, outside.ErrTooLarge):
		p.Status, p.Exit = http.StatusRequestEntityTooLarge, 2
	case errors.Is(err, outside.ErrFull):
		p.Status = http.StatusTooManyRequests
	case errors.Is(err, outside.ErrNotRunning):
		if len(svc.n.Stops(strategy)) > 0 {
			p.Message += "; resume it with failshut strategy start"
		} else if s, ok := svc.configured(strategy); ok && svc.strategyStatus(s).Status == supervision.Restarting.String() {
			p.Message += "; it is restarting, so try again shortly"
		}
	case errors.Is(err, outside.ErrWarmingUp), errors.Is(err, outside.ErrExpired):
	default:
		return nil
	}
	return p
}

// atMessage serves a message on the node that runs its strategy. A lost response becomes an outcome
// instead of an error, so that this node does not send a retry on to a later owner.
func (svc *Service) atMessage(ctx context.Context, c control.Call) control.Reply {
	accounts := svc.accountsOf(c.ID)
	if len(accounts) == 0 {
		return c.Run(ctx)
	}
	owner := svc.ownerOf(accounts[0])
	r := svc.atOwner(ctx, accounts[0], c)
	switch p := problemOf(r.Err); {
	case p.Code == codeTooOld:
		r.Err = control.Precondition(codeTooOld, "strategy %s did not get the message: node %s runs an older release, which cannot deliver messages; upgrade it", c.ID, owner)
	case p.Code == codeUnreachable && !notSent(r.Err):
		var request control.MessageRequest
		_ = json.Unmarshal(c.Body, &request) // only for the topic
		why, _, _ := strings.Cut(p.Message, "; ")
		return control.ReplyOf(api.Message{
			Schema: control.MessageSchema, Name: c.ID, Node: owner, Topic: request.Topic, Outcome: outside.Code(r.Err),
			Error: new(fmt.Sprintf("%s; the message may or may not have been handled", why)),
		}, false, nil)
	}
	return r
}
