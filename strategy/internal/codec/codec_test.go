package codec_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"net"
	"net/url"
	"reflect"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/codec"
)

type sample struct {
	Price      market.Price
	notional   market.Notional
	instrument market.Instrument
	none       market.Instrument
	at         time.Time
	empty, not []int
	raw        []byte
	id         [2]byte
	weights    map[market.Instrument]float32
	json       any
	next       *sample
	err        error
	callback   func()
	z          complex128
}

func newSample() sample {
	acme, bolt := market.MustListed("SIM", "ACME"), market.MustListed("SIM", "BOLT")
	notional, _ := market.ParseNotional("-12345678901.5")
	return sample{
		Price: -5, notional: notional, instrument: acme, at: time.Date(2026, 1, 2, 3, 4, 5, 6, time.UTC), empty: []int{}, raw: []byte{0, 255},
		id: [2]byte{1, 2}, weights: map[market.Instrument]float32{acme: 0.1, bolt: -1}, next: &sample{Price: 1}, err: io.EOF, z: 1i,
		none: market.Instrument{}, not: nil, json: map[string]any{"a": []any{1.5, nil, "x", true}, "b": map[string]any{}},
	}
}

func roundTrip[T any](t *testing.T, v T, failure error) (T, error) {
	t.Helper()
	r, err := codec.Decode(reflect.TypeFor[T](), codec.Encode(reflect.TypeFor[T](), v, failure))
	if err != nil {
		t.Fatal(err)
	}
	got, _ := r.Value.(T)
	return got, r.Err
}

func TestValuesComeBackExactly(t *testing.T) {
	want := newSample()
	if got, err := roundTrip(t, want, nil); !reflect.DeepEqual(got, want) || got.instrument != want.instrument || err != nil {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
	for _, f := range []float64{math.NaN(), math.Inf(-1), math.Copysign(0, -1)} {
		if got, _ := roundTrip(t, f, nil); math.Float64bits(got) != math.Float64bits(f) {
			t.Errorf("got %v, want %v", got, f)
		}
	}
	for _, at := range []time.Time{{}, time.Unix(1e9, 1), time.Unix(-1e12, 0).In(time.FixedZone("X", 3601))} {
		if got, _ := roundTrip(t, at, nil); got.String() != at.String() || at.IsZero() && got != at {
			t.Errorf("got %v, want %v", got, at)
		}
	}
	if got, _ := roundTrip(t, durationpb.New(time.Hour), nil); !proto.Equal(got, durationpb.New(time.Hour)) {
		t.Errorf("got %v, want an hour", got)
	}
	if got, _ := roundTrip[any](t, nil, nil); got != nil {
		t.Errorf("got %v, want nil", got)
	}
	first := codec.Encode(reflect.TypeOf(want), want, nil)
	for range 20 {
		if !bytes.Equal(first, codec.Encode(reflect.TypeOf(want), newSample(), nil)) {
			t.Fatal("equal values have different encodings")
		}
	}
}

func TestErrorsKeepTheirTextAndIdentity(t *testing.T) {
	own := errors.New("own")
	failure := errors.Join(fmt.Errorf("a: %w", own), &url.Error{Op: "Get", URL: "u", Err: context.DeadlineExceeded}, syscall.ENOENT)
	_, got := roundTrip(t, 0, failure)
	for _, target := range []error{own, context.DeadlineExceeded, syscall.ENOENT, fs.ErrNotExist, io.EOF, errors.New("other")} {
		if errors.Is(got, target) != errors.Is(failure, target) {
			t.Errorf("errors.Is(%v) = %t, unlike the original", target, errors.Is(got, target))
		}
	}
	if u, ok := errors.AsType[*url.Error](got); got.Error() != failure.Error() || !ok || u.URL != "u" || !u.Timeout() {
		t.Errorf("got %v with %#v, want %v", got, u, failure)
	}
}

func TestDecodeSaysWhyItCannot(t *testing.T) {
	cycle := &sample{}
	cycle.next = cycle
	for want, v := range map[string]any{
		"contains a func()": sample{callback: func() {}}, "cycle": cycle, "in an interface": sample{json: sample{}},
		"larger than": make([]byte, codec.MaxSize),
	} {
		_, err := codec.Decode(reflect.TypeOf(v), codec.Encode(reflect.TypeOf(v), v, nil))
		if !errors.Is(err, codec.ErrUnrecordable) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	data := codec.Encode(reflect.TypeFor[struct{ a, b int }](), nil, nil)
	if _, err := codec.Decode(reflect.TypeFor[struct{ b, a int }](), data); !errors.Is(err, codec.ErrType) {
		t.Errorf("got %v, want ErrType", err)
	}
	data = codec.Encode(reflect.TypeFor[sample](), newSample(), nil)
	for n := range data {
		if _, err := codec.Decode(reflect.TypeFor[sample](), data[:n]); !errors.Is(err, codec.ErrDamaged) {
			t.Fatalf("the first %d bytes give %v, want ErrDamaged", n, err)
		}
	}
}

func FuzzDecode(f *testing.F) {
	of := reflect.TypeFor[sample]()
	f.Add(codec.Encode(of, newSample(), fmt.Errorf("a: %w", &url.Error{Err: io.EOF})))
	f.Fuzz(func(t *testing.T, data []byte) {
		r, err := codec.Decode(of, data)
		if err != nil {
			return
		}
		_, _ = errors.AsType[*url.Error](r.Err)
		if _, err := codec.Decode(of, codec.Encode(of, r.Value, nil)); errors.Is(err, codec.ErrDamaged) {
			t.Errorf("a decoded value does not encode: %v", err)
		}
	})
}

func TestDecodedErrorIsANetErrorIfItWasOne(t *testing.T) {
	for _, failure := range []error{&net.DNSError{IsTimeout: true}, &net.OpError{Err: syscall.ECONNREFUSED}, errors.New("other")} {
		failure = fmt.Errorf("score: %w", failure)
		r, err := codec.Decode(reflect.TypeFor[int](), codec.Encode(reflect.TypeFor[int](), nil, failure))
		want, was := errors.AsType[net.Error](failure)
		if got, is := errors.AsType[net.Error](r.Err); err != nil || is != was || is && got.Timeout() != want.Timeout() {
			t.Errorf("%v is decoded as %#v, %v", failure, got, err)
		}
	}
}

func TestOutlineDependsOnlyOnPlainData(t *testing.T) {
	type counter struct {
		mu sync.Mutex
		n  int
	}
	type message struct {
		shared *counter
		reply  func()
		at     time.Time
		size   *int
	}
	at := time.Unix(5, 0)
	live := codec.Outline(message{&counter{mu: sync.Mutex{}, n: 1}, func() {}, at.In(time.FixedZone("X", 60)), new(1)})
	if !bytes.Equal(live, codec.Outline(message{at: at, size: new(1)})) || bytes.Equal(live, codec.Outline(message{at: at, size: new(2)})) {
		t.Error("want equal outlines exactly if the size is equal")
	}
	type rebuilt struct {
		shared *sync.RWMutex
		at     time.Time
		size   *int
	}
	if !bytes.Equal(live, codec.Outline(rebuilt{shared: nil, at: at, size: new(1)})) {
		t.Error("the outline depends on the types that it leaves out")
	}
}

type lockedCache struct {
	entries map[int]int
	mu      *sync.Mutex
}

func (*lockedCache) Error() string { return "cache" }

func TestValueWithALockIsNotRead(t *testing.T) {
	of := func(n int) *lockedCache { return &lockedCache{entries: map[int]int{1: n}, mu: &sync.Mutex{}} }
	if _, err := codec.Decode(reflect.TypeOf(of(1)), codec.Encode(reflect.TypeOf(of(1)), of(1), nil)); !errors.Is(err, codec.ErrUnrecordable) {
		t.Errorf("Decode() error = %v, want ErrUnrecordable", err)
	}
	for name, encode := range map[string]func(*lockedCache) []byte{
		"pointer": func(c *lockedCache) []byte { return codec.Outline(c) },
		"copy":    func(c *lockedCache) []byte { return codec.Outline(*c) },
		"error":   func(c *lockedCache) []byte { return codec.Encode(reflect.TypeFor[int](), nil, c) },
	} {
		if !bytes.Equal(encode(of(1)), encode(of(2))) {
			t.Errorf("%s: the encoding depends on the guarded map", name)
		}
	}
}
