package runlog

import (
	"bytes"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// sampleFrames are the frames of testdata/v1.run, one in each block. The second is compressed.
var sampleFrames = []string{"first", strings.Repeat("quote ", 100), "last"}

func sample(t testing.TB) []byte {
	file, err := os.ReadFile("testdata/v1.run")
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func TestVersion1StaysReadable(t *testing.T) {
	r, err := NewReader(bytes.NewReader(sample(t)))
	want := Header{Strategy: "a", Use: "sma", Params: "{fast: 2}", Node: "n1", Epoch: 7, Start: time.Date(2026, 1, 5, 14, 30, 0, 0, time.UTC), Code: "code"}
	if err != nil || r.Header != want {
		t.Fatalf("got %+v, %v; want %+v", r, err, want)
	}
	if got, err := readAll(sample(t)); !slices.Equal(got, sampleFrames) || !errors.Is(err, io.EOF) {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestEveryCutAndFlippedBitIsDetected(t *testing.T) {
	file, read := sample(t), 0
	for at := range file {
		cut, err := readAll(file[:at])
		if !slices.Equal(cut, sampleFrames[:len(cut)]) || len(cut) < read || !errors.Is(err, ErrTruncated) && !errors.Is(err, ErrUnfinished) {
			t.Errorf("cut at %d: got %.10q, %v", at, cut, err)
		}
		read = len(cut)
		for bit := range 8 {
			file[at] ^= 1 << bit
			if got, err := readAll(file); !slices.Equal(got, cut) || !errors.Is(err, ErrDamaged) {
				t.Errorf("bit %d of byte %d: got %.10q, %v; want %.10q and damage", bit, at, got, err, cut)
			}
			file[at] ^= 1 << bit
		}
	}
	if read != len(sampleFrames) {
		t.Errorf("the last cut left %d frames, want all", read)
	}
}

func TestMissingBlockIsDamage(t *testing.T) {
	file := sample(t)
	at := bytes.Index(file, []byte("\x05first"))
	if got, err := readAll(slices.Delete(file, at-blockHead, at+6)); len(got) != 0 || !errors.Is(err, ErrDamaged) {
		t.Errorf("got %.10q, %v; want damage", got, err)
	}
}

func TestNewerVersionIsRefused(t *testing.T) {
	file, _ := appendPreamble(nil, formatVersion+1)
	if _, err := readAll(file); !errors.Is(err, ErrNewer) {
		t.Errorf("got %v, want %v", err, ErrNewer)
	}
}

// FuzzReader reads its input as a file, and as the body of a block with valid checksums.
func FuzzReader(f *testing.F) {
	f.Add(sample(f), plainBlock)
	f.Add([]byte("\x01a\x02bc"), plainBlock)
	f.Add([]byte("\x28\xb5\x2f\xfd\x20\x02\x11\x00\x00\x01a"), compressedBlock)
	f.Fuzz(func(t *testing.T, input []byte, kind byte) {
		file, sum := appendPreamble(nil, formatVersion)
		file, sum = appendBlock(file, sum, headerBlock, []byte("{}"))
		file, _ = appendBlock(file, sum, kind, input)
		for _, file := range [][]byte{input, file} {
			_, err := readAll(file)
			ends := []error{io.EOF, ErrGap, ErrUnfinished, ErrTruncated, ErrDamaged, ErrNewer}
			if !slices.ContainsFunc(ends, func(end error) bool { return errors.Is(err, end) }) {
				t.Errorf("undocumented error %v", err)
			}
		}
	})
}
