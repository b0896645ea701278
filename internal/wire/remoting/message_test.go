package remoting

import (
	"errors"
	"slices"
	"testing"

	protoremote "github.com/asynkron/protoactor-go/remote"
	"google.golang.org/protobuf/proto"
)

// Each of these has the type name "T", and was encoded from the protocol's definition.
var batches = []struct {
	data    string
	form    Form
	targets []Target
}{
	{"\x0a\x03\x0a\x01T", PIDs, nil},
	{"\x0a\x0e\x0a\x01T\x12\x09\x0a\x03n:1\x12\x02hi", PIDs, []Target{{"n:1", "hi"}}},
	{"\x0a\x15\x0a\x01T\x12\x02hi\x12\x0astrategy/a\x12\x00", IDs, []Target{{ID: "hi"}, {ID: "strategy/a"}, {}}},
}

var malformed = map[string]string{
	"truncated message": "\x0a\x05\x12",
	"truncated target":  "\x0a\x02\x12\x05",
	"truncated PID":     "\x0a\x04\x12\x02\x0a\x05",
	"invalid UTF-8":     "\x0a\x03\x12\x01\xff",
	"invalid envelope":  "\x0a\x03\x1a\x01\xff",
	"unknown type":      "\x2a\x00",
	"both forms":        "\x0a\x08\x12\x01a\x12\x03\x12\x01a",
}

func marshal(t *testing.T, m proto.Message) []byte {
	t.Helper()
	data, err := proto.Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestBothFormsAreDecodedAndEncoded(t *testing.T) {
	for _, c := range batches {
		var m protoremote.RemoteMessage
		f, err := Unmarshal([]byte(c.data), &m)
		if err != nil || f.Form != c.form || f.Size != len(c.data) || !slices.Equal(f.Targets, c.targets) {
			t.Fatalf("decoded %+v, %v, want %+v", f, err, c)
		}
		SetTargets(m.GetMessageBatch(), c.form, c.targets...)
		if got := marshal(t, &m); string(got) != c.data {
			t.Errorf("encoded %q, want %q", got, c.data)
		}
	}
}

func TestMalformedMessageIsRejected(t *testing.T) {
	for name, data := range malformed {
		if _, err := Unmarshal([]byte(data), &protoremote.RemoteMessage{}); !errors.Is(err, ErrMalformed) {
			t.Errorf("%s: error = %v, want ErrMalformed", name, err)
		}
	}
}

func TestHelloCarriesTheSystemID(t *testing.T) {
	if got, want := marshal(t, Hello("s", "a")), "\x12\x08\x12\x06\x0a\x01s\x12\x01a"; string(got) != want {
		t.Errorf("encoded %q, want %q", got, want)
	}
	const withBlockList = "\x12\x0b\x12\x09\x0a\x01s\x12\x01a\x1a\x01b"
	for data, want := range map[string]string{withBlockList: "s", "": ""} {
		var m protoremote.RemoteMessage
		_, err := Unmarshal([]byte(data), &m)
		if got := SystemID(m.GetConnectRequest().GetServerConnection()); err != nil || got != want {
			t.Errorf("system ID of %q = %q, %v, want %q", data, got, err, want)
		}
	}
}

// FuzzUnmarshal checks that no message panics, and that accepted targets survive encoding.
func FuzzUnmarshal(f *testing.F) {
	for _, c := range batches {
		f.Add([]byte(c.data))
	}
	for _, data := range malformed {
		f.Add([]byte(data))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var m protoremote.RemoteMessage
		want, err := Unmarshal(data, &m)
		if err != nil || m.GetMessageBatch() == nil {
			return
		}
		SetTargets(m.GetMessageBatch(), want.Form, want.Targets...)
		got, err := Unmarshal(marshal(t, &m), &m)
		if err != nil || got.Form != want.Form || !slices.Equal(got.Targets, want.Targets) {
			t.Fatalf("decoded %+v, %v, want %+v", got, err, want)
		}
	})
}
