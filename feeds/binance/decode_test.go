package binance_test

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/failshut/failshut/feeds/binance"
)

// depthFrames returns the depth frames of a real recording.
func depthFrames(tb testing.TB) (out [][]byte) {
	for _, in := range frames(tb, eth) {
		if bytes.Contains(in.Data, []byte(`"depthUpdate"`)) {
			out = append(out, in.Data)
		}
	}
	return out
}

// jsonDepth is a depth frame for encoding/json. It leaves prices and quantities as text, so it does
// less work than the feed's decoder.
type jsonDepth struct {
	Stream string `json:"stream"`
	Data   struct {
		Event  string      `json:"e"`
		Time   uint64      `json:"E"`
		Symbol string      `json:"s"`
		First  uint64      `json:"U"`
		Last   uint64      `json:"u"`
		Bids   [][2]string `json:"b"`
		Asks   [][2]string `json:"a"`
	} `json:"data"`
}

func TestDepthFrameDecodesWithoutAllocation(t *testing.T) {
	all := depthFrames(t)[:300]
	var d binance.Decoder
	for n, frame := range all {
		var want jsonDepth
		if err := json.Unmarshal(frame, &want); err != nil {
			t.Fatal(err)
		}
		if last, levels, ok := d.Depth(frame); !ok || last != want.Data.Last || levels != len(want.Data.Bids)+len(want.Data.Asks) {
			t.Fatalf("frame %d: update %d with %d levels differs from encoding/json", n, last, levels)
		}
	}
	if n := testing.AllocsPerRun(5, func() {
		for _, frame := range all {
			d.Depth(frame)
		}
	}); n != 0 {
		t.Errorf("allocations for %d frames = %v, want 0", len(all), n)
	}
}

// BenchmarkDecodeDepth decodes the same real frames with the feed's decoder and with encoding/json.
// Both reuse their slices.
func BenchmarkDecodeDepth(b *testing.B) {
	all := depthFrames(b)
	run := func(name string, decode func([]byte) bool) {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			b.SetBytes(int64(len(bytes.Join(all, nil)) / len(all)))
			for n := 0; b.Loop(); n++ {
				if !decode(all[n%len(all)]) {
					b.Fatalf("frame %d was not decoded", n%len(all))
				}
			}
		})
	}
	var d binance.Decoder
	run("feed", func(frame []byte) bool { _, _, ok := d.Depth(frame); return ok })
	var v jsonDepth
	run("encoding-json", func(frame []byte) bool { return json.Unmarshal(frame, &v) == nil })
}
