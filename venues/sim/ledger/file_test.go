package ledger_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim"
	"github.com/failshut/failshut/venues/sim/ledger"
)

// longDay returns a ledger in which one order stays open while many others fill.
func longDay(t *testing.T, filled int) []byte {
	t.Helper()
	var text bytes.Buffer
	w := sim.NewLedger(&text, false)
	write := func(kind string, l sim.Line) {
		*l.At() = sim.Head{N: w.Lines() + 1, K: kind}
		if err := errors.Join(w.Write(l), w.Flush()); err != nil {
			t.Fatal(err)
		}
	}
	order := func(id string, status sim.OrdStatus) {
		write("order", &sim.OrderLine{OID: id, Account: "A1", Sym: "ACME", Side: market.Buy, Type: market.Limit, TIF: market.Day, Status: status})
	}
	write("open", &sim.OpenLine{V: 2, Dedupe: sim.DedupeNone})
	write("exposure", &sim.ExposureLine{Account: "A1", Sym: "BOLT", Pos: 7 * market.Unit})
	order("resting", sim.StatusNew)
	for i := range filled {
		order(fmt.Sprint(i), sim.StatusFilled)
	}
	return text.Bytes()
}

// store writes text to the file at path, line by line.
func store(path string, limit int64, text []byte) error {
	f, err := ledger.OpenFile(path, limit)
	if err != nil {
		return err
	}
	for line := range bytes.Lines(text) {
		if _, err := f.Write(line); err != nil {
			return errors.Join(err, f.Close())
		}
	}
	if n := f.Behind(); n != 0 {
		err = fmt.Errorf("%d bytes behind", n)
	}
	return errors.Join(err, f.Close())
}

func TestTrimmedFileKeepsAccountsAndRefusesChecks(t *testing.T) {
	path, day := filepath.Join(t.TempDir(), "ledger.jsonl"), longDay(t, 1300)
	if err := store(path, int64(len(day))/7, day); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if lines := bytes.Count(text, []byte("\n")); lines > 200 {
		t.Errorf("the file has %d lines, want at most a seventh of 1,303", lines)
	}
	got, cumulative, err := ledger.ReadCarryover(bytes.NewReader(text))
	if err != nil || !cumulative || got.Positions["A1"]["BOLT"] != 7*market.Unit || len(got.Orders) != 1001 {
		t.Fatalf("positions %v, %d orders, cumulative %v, error %v", got.Positions, len(got.Orders), cumulative, err)
	}
	ids := []string{got.Orders[0].OID, got.Orders[0].Why, got.Orders[1].OID, got.Orders[1000].OID}
	if want := []string{"resting", "restart", "300", "1299"}; !reflect.DeepEqual(ids, want) {
		t.Errorf("orders %q, want %q", ids, want)
	}
	if _, err := ledger.Open(path); !errors.Is(err, ledger.ErrTrimmed) {
		t.Errorf("Open: %v, want ErrTrimmed", err)
	}
}

func TestFirstPartOfTrimmedFileIsNotAWholeLedger(t *testing.T) {
	path, day := filepath.Join(t.TempDir(), "ledger.jsonl"), longDay(t, 20)
	if err := store(path, int64(len(day))*2/3, day); err != nil {
		t.Fatal(err)
	}
	if _, err := ledger.Open(path + ledger.PreviousSuffix); !errors.Is(err, ledger.ErrTrimmed) {
		t.Errorf("Open: %v, want ErrTrimmed", err)
	}
}

func TestClosedFileIsNotTrimmed(t *testing.T) {
	path, day := filepath.Join(t.TempDir(), "ledger.jsonl"), longDay(t, 0)
	f, err := ledger.OpenFile(path, 1)
	if err != nil {
		t.Fatal(err)
	}
	first := bytes.IndexByte(day, '\n') + 1
	_, err = f.Write(day[:first])
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := f.Write(day[first:]); !errors.Is(err, os.ErrClosed) {
		t.Errorf("Write: %v, want ErrClosed", err)
	}
	if l, err := ledger.Open(path); err != nil || len(l.Lines) != 1 {
		t.Errorf("Open: %v, %v; want the first line", l, err)
	}
}

func TestReplayVerifiesTrimmedFile(t *testing.T) {
	const limit = 1000
	dir, day := t.TempDir(), longDay(t, 30)
	path, whole := filepath.Join(dir, "resumed"), filepath.Join(dir, "whole")
	if err := errors.Join(store(path, limit, longDay(t, 20)), store(whole, limit, day)); err != nil {
		t.Fatal(err)
	}
	for name, replay := range map[string][]byte{
		"changed in the trimmed part": bytes.Replace(day, []byte(`"seed":"0"`), []byte(`"seed":"1"`), 1),
		"changed in the kept part":    bytes.Replace(day, []byte(`"oid":"19"`), []byte(`"oid":"91"`), 1),
		"too short":                   longDay(t, 2),
	} {
		if err := store(path, limit, replay); err == nil {
			t.Errorf("a replay that is %s was accepted", name)
		}
	}
	if err := store(path, limit, day); err != nil {
		t.Fatal(err)
	}
	got, _ := os.ReadFile(path)
	if want, _ := os.ReadFile(whole); len(got) == 0 || !bytes.Equal(got, want) {
		t.Errorf("after a replay:\n%s\nwant\n%s", got, want)
	}
}

func FuzzReadCarryover(f *testing.F) {
	f.Add(`{"k":"trimmed","v":2,"lines":"4","bytes":"9","state":{"positions":{"A1":null}}}` + "\n" +
		`{"n":"5","t":"0","k":"exposure","account":"A1","sym":"ACME","pos":"1"}` + "\n")
	f.Fuzz(func(t *testing.T, text string) {
		c, _, err := ledger.ReadCarryover(strings.NewReader(text))
		if err != nil && !errors.Is(err, ledger.ErrBadLine) {
			t.Fatal(err)
		}
		for _, o := range c.Orders {
			if o.Status.Open() {
				t.Fatalf("order %+v is still open", o)
			}
		}
	})
}
