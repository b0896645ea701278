package risk

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/market"
)

// Proposal is a command that [Holder.Step] needs submitted to the replicated log. After submitting
// it, the caller must pass the result of [Proposal.Done] back to Holder.Step.
type Proposal struct {
	Command []byte
	key     string
}

// Done returns the message that reports the outcome of submitting this command. Call it with the
// results of Log.Propose and pass the message to [Holder.Step].
func (p Proposal) Done(index uint64, err error) Message { return proposed{p.key, index, err} }

type proposed struct {
	key   string
	index uint64
	err   error
}

func (proposed) riskMessage() {}

// propose queues a command, unless one with the same key is in flight or has just failed.
func (h *Holder) propose(key string, c body) bool { return h.proposeAs(h.engine.cfg.Node, key, c) }

func (h *Holder) proposeAs(actor, key string, c body) bool {
	if v := version(c); h.busy[key] || v > baseCommandVersion && v > h.engine.machine.ledger.commonVersion() {
		return false // an older node would freeze on this command, so wait until all are upgraded
	}
	if until, ok := h.failed[key]; ok {
		if h.now.Mono < until {
			h.at(until)
			return false
		}
		delete(h.failed, key)
	}
	b, err := encodeCommand(header{actor, key, h.now.Wall}, c)
	if err != nil {
		if h.engine.events.Refused != nil {
			h.engine.events.Refused(key, err.Error())
		}
		return false
	}
	h.send(key, b)
	return true
}

func (h *Holder) send(key string, b []byte) {
	h.busy[key] = true
	delete(h.engine.machine.answers, key)
	h.out = append(h.out, Proposal{b, key})
}

// lost fails a proposal that did not fit in the queue.
func (h *Holder) lost(p Proposal) {
	delete(h.busy, p.key)
	if done := h.waiting[p.key]; done != nil {
		delete(h.waiting, p.key)
		done(answer{}, ErrNotAppended)
		return
	}
	h.unsent(proposed{key: p.key, err: ErrNotAppended})
}

// proposed handles the outcome of a proposal. Errors need no rollback, because commands missing
// from the replica are proposed again.
func (h *Holder) proposed(m proposed) {
	delete(h.busy, m.key)
	done := h.waiting[m.key]
	delete(h.waiting, m.key)
	a, known := h.engine.machine.answers[m.key]
	retried := strings.HasPrefix(m.key, "day/") || strings.HasPrefix(m.key, "record/") || m.key == fileLimitKey
	conflict := a.res == resStaleRevision && retried
	if known && a.res != resOK && a.res != resPending && !conflict && h.engine.events.Refused != nil {
		h.engine.events.Refused(m.key, a.res.String())
	}
	if known && m.key == "hello" && a.res == resStaleIncarnation {
		h.rejected = true
	}
	if done == nil {
		h.unsent(m)
		if m.key == "sync" && m.err == nil { // committed; a retry now would only delay the next sync
			h.lastTry = h.now.Mono + int64(h.engine.cfg.Permission.Renew) - int64(h.engine.cfg.Escrow.Urgent)
		}
		if (m.err != nil || !known) && m.key != "sync" { // sync has its own retry interval
			// Back off to avoid a busy loop while there is no leader or the replica is lagging.
			h.failed[m.key] = h.now.Mono + max(int64(h.engine.cfg.Escrow.Urgent), int64(time.Millisecond))
		}
		return
	}
	if !known && m.err == nil { // committed, and not yet applied here
		h.waiting[m.key] = done
		return
	}
	done(a, m.err)
}

// answerWaiting completes requests that were committed earlier and have now been applied locally.
func (h *Holder) answerWaiting() {
	for _, key := range slices.Sorted(maps.Keys(h.waiting)) {
		if a, known := h.engine.machine.answers[key]; known && !h.busy[key] {
			done := h.waiting[key]
			delete(h.waiting, key)
			done(a, nil)
		}
	}
}

// unsent marks a reconciliation report for retry if proposing it failed.
func (h *Holder) unsent(m proposed) {
	name, ok := strings.CutPrefix(m.key, "reconcile/")
	if s := h.sessions[market.Account(name)]; ok && m.err != nil && s != nil {
		s.sent = false
	}
}

// proposeDigest proposes the latest digest unless the log already has it.
func (h *Holder) proposeDigest(l *ledger) {
	if newest := &h.engine.machine.sums.whole[newestDigest]; newest.index > l.digested {
		h.propose("digest", &digest{newest.index, l.layout(), string(newest.sum[:])})
	}
}
