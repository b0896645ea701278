package bars

import (
	"bytes"
	"reflect"
	"testing"
	"time"
)

func FuzzDecodeHistory(f *testing.F) {
	whole := encodeHistory(500, []savedBars{{"ACME@SIM", time.Hour, []compactBar{{1, 2, 3e9, 4e9, -5, 6, 7, true}}, true, false}})
	for n := range len(whole) + 1 {
		f.Add(whole[:n])
	}
	f.Fuzz(func(t *testing.T, snapshot []byte) {
		depth, all, state, err := decodeHistory(snapshot)
		if err != nil {
			return
		}
		depth2, all2, state2, err := decodeHistory(append(encodeHistory(depth, all), state...))
		if err != nil || depth != depth2 || !reflect.DeepEqual(all, all2) || !bytes.Equal(state, state2) {
			t.Errorf("decoded %d %v %q, and after encoding %d %v %q, %v", depth, all, state, depth2, all2, state2, err)
		}
	})
}
