package outside

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/failshut/failshut/market"
)

type order struct {
	Symbol string `json:"symbol"`
	Qty    market.Qty
	Legs   []struct{ Weight float64 } `json:"legs,omitempty"`
}

func (o order) Validate() error {
	if o.Symbol == "boom" {
		panic("boom")
	}
	if o.Qty < 0 {
		return errors.New("qty is negative")
	}
	return nil
}

type reading struct {
	Date     time.Time
	FedFunds float64
	Level    market.Price
	Note     *string
}

// decoded describes the value or the error.
func decoded[T any](e Encoding, payload string) string {
	v, err := Decode(reflect.TypeFor[T](), Message{Topic: "t", Encoding: e, Payload: []byte(payload)})
	if err != nil {
		return strings.TrimPrefix(err.Error(), "invalid data for topic t")
	}
	return fmt.Sprintf("=%v", v)
}

func TestDecodeNamesThePlaceAndCause(t *testing.T) {
	date, rate := Cell{"date", "2/1/24", "2024-01-02T00:00:00Z", false, true}, Cell{"Fed Funds", "5,25", "5.25", false, false}
	row := func(cells ...Cell) string { return string(EncodeRow(append([]Cell{date}, cells...))) }
	for _, c := range [][2]string{
		{decoded[order](JSON, `{"symbol": "A", "qty": "2"}`), "={A 2 []}"},
		{decoded[*order](JSON, `{"symbol": "A", "QTY": "0", "legs": null}`), "=&{A 0 []}"},
		{decoded[order](JSON, `{"symbol": "A"}`), ": at Qty: the value is missing or null"},
		{decoded[order](JSON, `{"symbol": "A", "qty": "1", "legs": [{"weight": null}]}`), ": at legs[0].Weight: the value is missing or null"},
		{decoded[any](JSON, strings.Repeat("[", 33)+strings.Repeat("]", 33)), ": the data is nested more than 32"},
		{decoded[order](JSON, `{"symbl": "A"}`), `: unknown field "symbl"; want an object with the fields symbol, Qty, legs`},
		{decoded[order](JSON, `{"qty": 2}`), `: at qty: found 2, want it in quotes: "2"`},
		{decoded[order](JSON, `{"qty": "two"}`), `: at qty: `},
		{decoded[order](JSON, `{"legs": [{}, {"weight": "x"}]}`), `: at legs[1].weight: found "x", want a number`},
		{decoded[order](JSON, `{"legs": [{"size": 1}]}`), `: at legs[0].size: unknown field "size"`},
		{decoded[order](JSON, `{"legs": {"weight": 1}}`), `: at legs: found {"weight": 1}, want an array`},
		{decoded[order](JSON, `{"qty": `), ": not JSON at byte 8"},
		{decoded[order](JSON, `{} {}`), ": not JSON at byte 4"},
		{decoded[*order](JSON, `null`), ": the message has no data"},
		{decoded[order](JSON, `{"symbol": "A", "qty": "-1"}`), ": qty is negative"},
		{decoded[order](JSON, `{"symbol": "boom", "qty": "1"}`), ": panic: boom"},
		{decoded[order](Proto, ""), ": found a protobuf message, want JSON"},
		{decoded[[2]float64](JSON, `[0.5, 0.5]`), "=[0.5 0.5]"},
		{decoded[[3]float64](JSON, `[0.5, 0.5]`), ": found 2 elements, want 3"},
		{decoded[[][1]int](JSON, `[[1], [2, 3]]`), ": at [1]: found 2 elements, want 1"},
		{decoded[struct{ W *[2]int }](JSON, `{"w": []}`), ": at W: found 0 elements, want 2"},
		{decoded[struct{ W *[2]int }](JSON, `{}`), "={<nil>}"},
		{decoded[struct{}](JSON, ""), "={}"},
		{decoded[string](JSON, `risk "off"`), `=risk "off"`},
		{decoded[string](JSON, `"a\tb"`), "=a\tb"},
		{decoded[string](JSON, "\xff"), ": the text is not UTF-8"},
		{decoded[market.Qty](JSON, "1.5"), "=1.5"},
		{decoded[uint8](JSON, "256"), ": found 256, want an integer (uint8)"},
		{decoded[float64](Row, row(rate)), "=5.25"},
		{decoded[int](Row, row(rate)), `: column "Fed Funds" is "5,25": want an integer`},
		{decoded[float64](Row, row(rate, rate)), ": a float64 takes one value column"},
		{decoded[map[string]float64](Row, row(rate, Cell{Column: "x", Null: true})), "=map[Fed Funds:5.25]"},
		{decoded[reading](Row, row(rate, Cell{Column: "level", Text: "7"}, Cell{Column: "other"})), "={2024-01-02 00:00:00 +0000 UTC 5.25 7 <nil>}"},
		{decoded[reading](Row, row(rate)), `: no column for field Level; the file has "date", "Fed Funds"`},
		{decoded[reading](Row, row(rate, Cell{Column: "level", Null: true})), `: column "level" has no value`},
	} {
		if !strings.HasPrefix(c[0], c[1]) || c[1][0] == '=' && c[0] != c[1] {
			t.Errorf("got %s, want %s", c[0], c[1])
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(uint8(JSON), []byte(`{"legs": [{}, {"weight": "x"}], "qty": 1}`))
	f.Add(uint8(Proto), []byte("\n\x01a"))
	f.Add(uint8(Row), EncodeRow([]Cell{{Column: "level", Text: "7"}}))
	types := []reflect.Type{
		reflect.TypeFor[[]order](), reflect.TypeFor[*reading](), reflect.TypeFor[map[string]any](), reflect.TypeFor[float64](),
		reflect.TypeFor[*wrapperspb.StringValue](),
	}
	f.Fuzz(func(t *testing.T, e uint8, payload []byte) {
		for _, typ := range types {
			v, err := Decode(typ, Message{Encoding: Encoding(e), Payload: payload})
			if err == nil && reflect.TypeOf(v) != typ || err != nil && (!errors.Is(err, ErrPayload) || strings.HasPrefix(err.Error(), "invalid data for topic : panic")) {
				t.Errorf("Decode(%s) = %v, %v", typ, v, err)
			}
		}
	})
}

func TestProtobufIsRoutedByTypeAndAnsweredInKind(t *testing.T) {
	var p Port
	p.Open(map[string]reflect.Type{"text": reflect.TypeFor[*wrapperspb.StringValue](), "n": reflect.TypeFor[int]()}, func(*Delivery) error { return nil })
	p.Ready()
	sent := wrapperspb.String("a")
	r, err := Encode(sent, Proto)
	if err != nil {
		t.Fatal(err)
	}
	m := Message{Encoding: r.Encoding, Type: r.Type, Payload: r.Payload}
	if d, err := p.Deliver(m, nil); err != nil || d.Topic != "text" || !proto.Equal(d.Value.(proto.Message), sent) {
		t.Errorf("Deliver() = %+v, %v", d, err)
	}
	m.Topic, m.Type = "text", "other.Type"
	if _, err := p.Deliver(m, nil); !errors.Is(err, ErrPayload) {
		t.Errorf("another type: %v, want ErrPayload", err)
	}
	if r, err := Encode(sent, JSON); err != nil || string(r.Payload) != `"a"` {
		t.Errorf("Encode(JSON) = %s, %v", r.Payload, err)
	}
}

func TestEachMessageHasOneOutcome(t *testing.T) {
	var p Port
	var got []string
	var queue []*Delivery
	done := func(_ Reply, err error) { got = append(got, Code(err)) }
	send := func(topic, data string) {
		if _, err := p.Deliver(Message{Topic: topic, Payload: []byte(data)}, done); err != nil {
			done(Reply{}, err)
		}
	}
	send("n", "1")
	p.Open(map[string]reflect.Type{"n": reflect.TypeFor[int]()}, func(d *Delivery) error {
		queue = append(queue, d)
		return nil
	})
	send("n", "1")
	p.Ready()
	send("m", "1")
	send("n", "x")
	send("n", strings.Repeat("1", MaxPayload+1))
	for range MaxPending + 1 {
		send("n", "1")
	}
	queue[0].Begin()
	queue[0].Withdraw()
	queue[0].Finish(Reply{}, nil)
	if queue[1].Withdraw(); queue[1].Begin() {
		t.Error("a withdrawn message was handled")
	}
	queue[2].Begin()
	p.Close("hung")
	queue[2].Finish(Reply{}, nil)
	p.Ready()
	send("n", "1")
	want := strings.Fields("not_running warming_up unknown_topic bad_payload too_large full handled expired crashed")
	if want = append(want, slices.Repeat([]string{"not_running"}, MaxPending-2)...); !slices.Equal(got, want) {
		t.Errorf("outcomes = %q, want %q", got, want)
	}
}
