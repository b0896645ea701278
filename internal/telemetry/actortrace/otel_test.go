// Package actortrace_test checks the trace context of package actors against the OpenTelemetry SDK,
// which actors itself must not import.
package actortrace_test

import (
	"context"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"go.opentelemetry.io/otel/propagation"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/mailbox"
)

// fromOTel returns the trace context of the span in ctx.
func fromOTel(ctx context.Context) actors.Trace {
	carrier := propagation.MapCarrier{}
	propagation.TraceContext{}.Inject(ctx, carrier)
	t, _ := actors.ParseTraceparent(carrier["traceparent"]) // the propagator writes only valid headers
	return t
}

// startSpan starts a child of the current message's span and makes it the parent of what c sends.
func startSpan[M any](c *actors.Context[M], tracer trace.Tracer, name string) trace.Span {
	carrier := propagation.MapCarrier{"traceparent": c.Trace().Traceparent()}
	ctx, span := tracer.Start(propagation.TraceContext{}.Extract(c.Context(), carrier), name)
	c.SetTrace(fromOTel(ctx))
	return span
}

type message struct {
	name  string
	reply actors.ReplyTo[bool]
}

func request(name string) func(actors.ReplyTo[bool]) message {
	return func(r actors.ReplyTo[bool]) message { return message{name, r} }
}

func TestSpansChainAcrossActors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		check := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		recorder := tracetest.NewSpanRecorder()
		tracer := sdktrace.NewTracerProvider(
			sdktrace.WithSpanProcessor(recorder), sdktrace.WithSampler(sdktrace.AlwaysSample()),
		).Tracer("test")
		sys, err := actors.New(actors.Config{Clock: actors.Real(), Dispatch: actors.Shared(2)})
		check(err)
		defer func() { check(sys.Stop(t.Context())) }()

		a, b := actors.Follow[message](sys, "a"), actors.Follow[message](sys, "b")
		receive := actors.Func[message](func(c *actors.Context[message], m message) error {
			if c.Trace().Sampled() {
				defer startSpan(c, tracer, m.name).End()
			}
			switch m.name {
			case "TellTraced":
				return b.TellFrom(c, message{name: "TellFrom"})
			case "TellFrom":
				return actors.AskThen(c, a, request("AskThen"), time.Time{}, func(bool, error) message {
					return message{name: "result"}
				})
			case "Ask", "AskThen", "AskWait":
				return m.reply.Send(true)
			}
			return nil
		})
		for _, name := range []actors.Name{"a", "b"} {
			_, err := actors.Spawn(sys, actors.Spec[message]{Name: name, Box: mailbox.One(8, mailbox.Block), Actor: receive})
			check(err)
		}
		synctest.Wait()

		ctx, root := tracer.Start(t.Context(), "root")
		parent := fromOTel(ctx)
		check(a.TellTraced(parent, message{name: "TellTraced"}))
		check(a.Tell(message{name: "untraced"}))
		_, err = actors.Ask(actors.WithTrace(ctx, parent), b, request("Ask"))
		check(err)
		life, err := sys.Begin(actors.StartOptions{Name: "reader"})
		check(err)
		check(life.Run("send", func(ctx context.Context, out actors.Outside) error {
			ctx = actors.WithTrace(ctx, parent)
			if _, err := actors.AskWait(ctx, out, b, request("AskWait")); err != nil {
				return err
			}
			return b.OfferWait(ctx, out, message{name: "OfferWait"})
		}))
		synctest.Wait()
		root.End()

		names, parents := map[trace.SpanID]string{}, map[string]string{}
		for _, s := range recorder.Ended() {
			names[s.SpanContext().SpanID()] = s.Name()
		}
		for _, s := range recorder.Ended() {
			parents[s.Name()] = names[s.Parent().SpanID()]
			if s.SpanContext().TraceID() != root.SpanContext().TraceID() {
				t.Errorf("span %s is in another trace", s.Name())
			}
		}
		want := map[string]string{
			"root": "", "Ask": "root", "AskWait": "root", "OfferWait": "root", "TellTraced": "root",
			"TellFrom": "TellTraced", "AskThen": "TellFrom", "result": "TellFrom",
		}
		if !maps.Equal(parents, want) {
			t.Errorf("parents = %v, want %v", parents, want)
		}
	})
}
