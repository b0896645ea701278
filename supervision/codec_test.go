package supervision

import (
	"encoding/hex"
	"errors"
	"strings"
	"testing"
	"time"
)

// goldenDecision was assembled from the format's definition, one field per word: sequence number,
// time present, time offset, draw, input kind, phase, reason, action count and hash.
const goldenDecision = "ac02 01 d00f 000000000000e03f 05 03 026f6b 07 0807060504030201"

func decodeDecision(t *testing.T, words string) (decisionRecord, error) {
	t.Helper()
	b, err := hex.DecodeString(strings.ReplaceAll(words, " ", ""))
	if err != nil {
		t.Fatal(err)
	}
	var r decisionRecord
	c := newDecoder(b)
	c.decisionRecord(&r)
	return r, c.end()
}

func TestDecisionRecordBytes(t *testing.T) {
	want := decisionRecord{
		seq: 300, at: At{Now: time.Time{}.Add(1000), Draw: 0.5}, in: phaseEnded{-2, "ok"},
		actions: 7, sum: 0x0102030405060708,
	}
	var c codec
	c.decisionRecord(&want)
	if got := hex.EncodeToString(c.Buf); got != strings.ReplaceAll(goldenDecision, " ", "") {
		t.Errorf("encoded %s, want %s", got, goldenDecision)
	}
	overlong := strings.NewReplacer("ac02", "ac8200", " 03 ", " 8300 ").Replace(goldenDecision)
	for _, words := range []string{goldenDecision, overlong} {
		if got, err := decodeDecision(t, words); err != nil || got != want {
			t.Errorf("decoded %s as %+v, %v; want %+v", words, got, err, want)
		}
	}
}

func TestDecoderRejectsMalformedRecords(t *testing.T) {
	with := func(from, to string) string { return strings.Replace(goldenDecision, from, to, 1) }
	cases := map[string]string{
		"trailing byte":   goldenDecision + "00",
		"boolean 2":       with(" 01 ", "02"),
		"uint8 overflow":  with(" 05 ", "8502"),
		"uint64 overflow": with("ac02", "ffffffffffffffffff02"),
		"int64 overflow":  with("d00f", "ffffffffffffffffff02"),
		"unknown input":   with(" 05 03 026f6b ", "10"),
		"string too long": with("026f6b", "7f6f6b"),
	}
	all := strings.ReplaceAll(goldenDecision, " ", "")
	for n := 0; n < len(all); n += 2 {
		cases["truncated to "+all[:n]] = all[:n]
	}
	for name, words := range cases {
		if _, err := decodeDecision(t, words); !errors.Is(err, errCodec) {
			t.Errorf("%s: err = %v, want errCodec", name, err)
		}
	}
}
