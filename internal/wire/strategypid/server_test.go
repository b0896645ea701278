package strategypid

import (
	"crypto/tls"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	protoremote "github.com/asynkron/protoactor-go/remote"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/failshut/failshut/internal/storage/atomicfile"
	"github.com/failshut/failshut/internal/util/outside"
	"github.com/failshut/failshut/internal/wire/remoting"
)

func numbers(n int) (out []proto.Message) {
	for i := range n {
		out = append(out, wrapperspb.Int64(int64(i)))
	}
	return out
}

func TestOnlyAProgramsValidCertificateConnects(t *testing.T) {
	r := newRig(t)
	must(r.ca.IssueOperator("carol", time.Now()))
	for cause, cert := range map[string]tls.Certificate{
		"no certificate":             {},
		"unknown authority":          issue(newCA(t), "stranger", time.Now()),
		"expired":                    issue(r.ca, "old", time.Now().AddDate(-2, 0, 0)),
		`"carol": it names no strat`: load(r.ca, "operators/carol"),
		`"n1": it names no strategy`: load(r.ca, "n1/member"),
	} {
		if _, err := r.connect(cert, cert); err == nil {
			t.Errorf("connected despite %s", cause)
		}
		for !strings.Contains(r.expectFailure(CodeCertificate), cause) { // gRPC retries the earlier ones
			continue
		}
	}
}

func TestWithdrawnCAEndsOpenConnection(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	p := r.program("model")
	must(0, atomicfile.Write(filepath.Join(string(r.ca), "n1", "ca.pem"), must(os.ReadFile(filepath.Join(string(newCA(t)), "ca.pem")))))
	must(r.cfg.Certificates.server.Renew())
	r.expectFailure(CodeCertificate)
	if _, err := p.stream.Recv(); err == nil || !strings.Contains(err.Error(), "unknown authority") {
		t.Errorf("the stream ended with %v, want an unknown authority", err)
	}
}

func TestRefusedRequestGetsDeadLetterWithCause(t *testing.T) {
	r := newRig(t)
	p, one := r.program("model"), wrapperspb.Int64(1)
	for _, c := range []struct {
		id      string
		message proto.Message
		want    string
	}{
		{"strategy/other", one, "forbidden"},
		{"strategy/near", &actor.PoisonPill{}, "forbidden"},
		{"strategy/near", &actor.Watch{}, "forbidden"},
		{"activator", &protoremote.ActorPidRequest{}, "forbidden"},
		{"root/risk", one, "unknown_strategy"},
		{"strategy/near/nothing", one, "unknown_topic"},
		{"strategy/near", wrapperspb.Bool(true), "unknown_topic"},
		{"strategy/near/number", wrapperspb.Bool(true), "bad_payload"},
		{"strategy/far/text", wrapperspb.Bytes(make([]byte, outside.MaxPayload+1)), "too_large"},
		{strings.Repeat("x", 600), one, "malformed"},
	} {
		p.request(c.id, c.message)
		p.expect(t, c.want)
	}
	if len(r.admitted)+len(r.forwarded) > 0 {
		t.Error("a refused message reached a strategy")
	}
}

func TestResponseHasTheFormOfItsRequest(t *testing.T) {
	r := newRig(t)
	p := r.program("model")
	for form, address := range map[remoting.Form]string{remoting.PIDs: p.addr, remoting.IDs: ""} {
		for id, want := range map[string]string{"strategy/near": "actor.Touched", "strategy/other": "forbidden"} {
			batch := batchOf(actor.NewPID(p.addr, "future"), id, numbers(1)...)
			remoting.SetTargets(batch, form, remoting.Target{Address: r.Addr(), ID: id})
			p.send(batch)
			if id == "strategy/near" {
				next(t, r.admitted).Finish(outside.Reply{}, nil)
			}
			got := p.expect(t, want)
			if f := got.frame; f.Form != form || !slices.Equal(f.Targets, []remoting.Target{{Address: address, ID: "future"}}) {
				t.Errorf("response from %s has %+v, want the future in form %d", id, f, form)
			}
			var from actor.Touched // a dead letter response has the same field
			must(0, proto.Unmarshal(got.GetEnvelopes()[0].GetMessageData(), &from))
			if !from.GetWho().Equal(actor.NewPID(r.Addr(), id)) {
				t.Errorf("response names %v, want %s at %s", from.GetWho(), id, r.Addr())
			}
		}
	}
}

func TestUndecodableMessageIsReported(t *testing.T) {
	for _, data := range []string{"\xff", "\x0a\x03\x12\x01\xff"} { // not protobuf; an invalid target
		r := newRig(t)
		var m protoremote.RemoteMessage
		m.ProtoReflect().SetUnknown([]byte(data))
		must(0, r.program("model").stream.Send(&m))
		if cause := r.expectFailure("malformed"); !strings.Contains(cause, "version of protoactor-go") {
			t.Errorf("cause for %q is %q, want a hint about versions", data, cause)
		}
	}
}

func TestPIDOutlivesARunOfItsStrategy(t *testing.T) {
	r := newRig(t)
	p := r.program("model")
	p.request("strategy/near", numbers(2)...)
	next(t, r.admitted).Begin()
	next(t, r.admitted)
	p.request("strategy/near/nothing", numbers(1)...) // once refused, both are pending
	p.expect(t, "unknown_topic")
	r.port.Load().Close("panic")
	p.expect(t, "crashed")
	p.expect(t, "not_running")
	p.request("strategy/near", numbers(1)...)
	p.expect(t, "not_running")

	r.restart()
	p.request("strategy/near", numbers(1)...)
	d := next(t, r.admitted)
	if d.Sender != "program:model" || d.Topic != "number" {
		t.Errorf("delivered %+v, want topic number from program:model", d.Message)
	}
	d.Finish(outside.Reply{}, nil)
	p.expect(t, "actor.Touched")
}

func TestFloodIsRefusedBeyondTheInbox(t *testing.T) {
	const flood = 1000
	r := newRig(t)
	p := r.program("model")
	p.request("strategy/near", numbers(flood)...)
	for range flood - outside.MaxPending {
		p.expect(t, "full")
	}
	for i := range int64(outside.MaxPending) {
		d := next(t, r.admitted)
		if got := d.Value.(*wrapperspb.Int64Value).GetValue(); got != i {
			t.Fatalf("message %d has the value %d", i, got)
		}
		d.Finish(outside.Reply{}, nil)
		p.expect(t, "actor.Touched")
	}
}

func TestPacerAllowsTenThousandMessagesASecond(t *testing.T) {
	var p pacer
	start := time.Unix(1e9, 0)
	now := start
	for range 35_000 {
		now = now.Add(p.charge(now, messageCost))
	}
	if took := now.Sub(start); took != 3*time.Second {
		t.Errorf("a burst of 5,000 and 30,000 more messages took %s, want 3s", took)
	}
	if wait := p.charge(now.Add(time.Hour), 6000*messageCost); wait != 100*time.Millisecond {
		t.Errorf("after a pause, 6,000 messages wait %s, want 100ms", wait)
	}
}

func TestOversizedBatchEndsTheConnection(t *testing.T) {
	r := newRig(t)
	r.program("model").request("strategy/near/text", wrapperspb.Bytes(make([]byte, maxBatchBytes)))
	r.expectFailure("too_large")
}

func TestRepliesGoOnlyToTheCertificateThatAsked(t *testing.T) {
	r := newRig(t)
	p, other := r.program("model"), r.program("other")
	p.send(batchOf(actor.NewPID(other.addr, "future"), "strategy/near", numbers(1)...))
	r.expectFailure(CodeForbidden)

	p = must(r.connect(load(r.ca, "programs/model"), load(r.ca, "programs/other")))
	p.request("strategy/near", numbers(1)...)
	if _, err := p.stream.Recv(); err == nil || !strings.Contains(err.Error(), "not the one that sent the request") {
		t.Errorf("the stream ended with %v, want a certificate mismatch", err)
	}
	if len(r.admitted)+len(p.replies)+len(other.replies) > 0 {
		t.Error("a request that cannot be answered was delivered or answered")
	}
}

func TestUnsentRepliesAreBounded(t *testing.T) {
	for size, want := range map[int]int{0: maxReplies, outside.MaxPayload: 128} {
		q, r := replies{results: make(chan response, maxReplies)}, response{reply: outside.Reply{Payload: make([]byte, size)}}
		n := 0
		for q.offer(r) {
			n++
		}
		if n != want {
			t.Errorf("%d replies of %d bytes were queued, want %d", n, size, want)
		}
	}
}

func TestForwardingIsOrderedBoundedAndDelaysNoOtherStrategy(t *testing.T) {
	r := newRig(t)
	p, sent := r.program("model"), numbers(maxForwarded+2)
	p.request("strategy/far", sent[0])
	next(t, r.forwarded)
	p.request("strategy/far", sent[1:]...)
	p.expect(t, "full")
	p.request("strategy/near", sent[0])
	next(t, r.admitted)

	// The first three may have been handled, so a dead letter would be wrong.
	for _, err := range []error{outside.ErrTimeout, outside.ErrReply, outside.ErrUnconfirmed, &Error{CodeUnreachable, "down"}, nil} {
		r.results <- err
	}
	p.expect(t, "unreachable")
	p.expect(t, "actor.Touched")
	for _, want := range sent[1:4] {
		if got := next(t, r.forwarded); !slices.Equal(got.Payload, must(proto.Marshal(want))) {
			t.Errorf("forwarded %x, want %v", got.Payload, want)
		}
	}
}

func TestMessageDoesNotOvertakeForwardedOnesAfterATakeover(t *testing.T) {
	r := newRig(t)
	p, sent := r.program("model"), numbers(3)
	p.request("strategy/far", sent[0])
	next(t, r.forwarded)
	r.tookOver.Store(true)
	p.request("strategy/far", sent[1])
	p.request("strategy/near/nothing", sent[1]) // once refused, the other has been admitted
	p.expect(t, "unknown_topic")
	if len(r.admitted) > 0 {
		t.Fatal("a message was delivered while an older one was being forwarded")
	}
	for range 2 {
		r.results <- nil
		p.expect(t, "actor.Touched")
	}
	p.request("strategy/far", sent[2])
	next(t, r.admitted)
}

func TestMessageForABusyStrategyIsWithdrawn(t *testing.T) {
	r := newRigWithWait(t, time.Millisecond)
	p := r.program("model")
	p.request("strategy/near", numbers(1)...)
	p.expect(t, "expired")
	if next(t, r.admitted).Begin() {
		t.Error("an expired message could still be handled")
	}
}

func FuzzDecode(f *testing.F) {
	sender := actor.NewPID("127.0.0.1:1", "future")
	f.Add(must(proto.Marshal(batchOf(sender, "strategy/a/b", wrapperspb.Bytes([]byte("{}")), &actor.Stop{}))))
	f.Add(must(proto.Marshal(&protoremote.MessageBatch{Envelopes: []*protoremote.MessageEnvelope{{Sender: -1}, {Target: 7}, {TypeId: -1}}})))
	f.Fuzz(func(t *testing.T, data []byte) {
		var in protoremote.RemoteMessage
		frame, err := remoting.Unmarshal(must(proto.Marshal(wrapperspb.Bytes(data))), &in) // field 1 is the batch
		if err != nil {
			return
		}
		for _, e := range in.GetMessageBatch().GetEnvelopes() {
			r, err := decode("node", frame, in.GetMessageBatch(), e)
			if err == nil && (len(r.message.Payload) > outside.MaxPayload || slices.Contains(controlTypes, r.message.Type)) {
				t.Errorf("accepted %+v", r)
			}
			if _, err := (response{to: r.sender, from: r.target, form: r.form, err: ErrorOf(err)}).encode(); err != nil {
				t.Error(err)
			}
		}
	})
}

func TestCallOfEarlyProtocolIsReported(t *testing.T) {
	r := newRig(t)
	trust := r.credentials(issue(r.ca, "old", time.Now()))
	conn := must(grpc.NewClient("passthrough:///"+r.Addr(), grpc.WithNoProxy(), grpc.WithTransportCredentials(trust)))
	t.Cleanup(func() { _ = conn.Close() })
	const method = "/remote.Remoting/Connect"
	if conn.Invoke(t.Context(), method, &protoremote.ConnectRequest{}, &protoremote.ConnectResponse{}) == nil {
		t.Error("Connect succeeded")
	}
	if cause := r.expectFailure(codeMalformed); !strings.Contains(cause, method) {
		t.Errorf("cause = %q, want it to name %s", cause, method)
	}
}
