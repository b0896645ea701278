package fix_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/venues/fix"
	"github.com/failshut/failshut/venues/sim"
)

// TestSessionSurvivesAcceptorRestart has a fill happen while nobody listens: the next acceptor, as
// of another process, goes on with the numbers, and tells it once. It reopens its port, so it is
// not parallel.
func TestSessionSurvivesAcceptorRestart(t *testing.T) {
	x := openExchange(t, withOther)
	x.stop()
	x.dir = t.TempDir()
	x.serve("127.0.0.1:0")
	o := x.other()
	n := openNode(t, x, nil)
	n.connect()
	n.place(first, market.Buy, 5*unit, 99*dollar)
	n.report(first, orders.ExecNew)
	x.stop()
	n.link(orders.LinkLogout)
	o.limit("m1", market.Sell, 2*unit, 99*dollar)
	x.serve(x.addr)
	if err := n.line.Connect(); err != nil {
		t.Fatal(err)
	}
	n.link(orders.LinkLogon)
	if r := n.report(first, orders.ExecTrade); r.LastQty != 2*unit {
		t.Errorf("%+v, want the fill of 2", r)
	}
	n.link(orders.LinkReplayed)
	n.place(second, market.Buy, unit, 98*dollar)
	n.report(second, orders.ExecNew)
}

// keeper is an acceptor that nobody connects to: its stores are all that is wanted.
func keeper(dir string, day uint64) (*fix.Acceptor, error) {
	return fix.NewAcceptor(fix.Config{
		Listen: "127.0.0.1:0", Sender: "SIM", Clients: []fix.Client{{ID: "A/1"}}, Keep: 3, Port: &exchange{}, Now: time.Now, Log: quiet(), Dir: dir, Day: day,
	})
}

const kept = sim.SessionID("A/1")

// stateOf is a store as a client would find it.
func stateOf(t *testing.T, a *fix.Acceptor) string {
	t.Helper()
	s := a.Store(kept)
	messages, err := s.GetMessages(1, 100)
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("out %d in %d %q", s.NextSenderMsgSeqNum(), s.NextTargetMsgSeqNum(), messages)
}

// TestTruncatedSessionFileGivesValidState cuts the file at every byte: what is read is always a
// state that the session had.
func TestTruncatedSessionFileGivesValidState(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	a, err := keeper(dir, 1)
	if err != nil {
		t.Fatal(err)
	}
	had := map[string]bool{stateOf(t, a): true}
	s := a.Store(kept)
	for i := range 12 {
		switch {
		case i == 7:
			err = s.Reset()
		case i%3 == 2:
			err = s.IncrNextTargetMsgSeqNum()
		default:
			err = s.SaveMessageAndIncrNextSenderMsgSeqNum(s.NextSenderMsgSeqNum(), fmt.Appendf(nil, "message %d", i))
		}
		if err != nil {
			t.Fatal(err)
		}
		had[stateOf(t, a)] = true
	}
	last := stateOf(t, a)
	if err := a.Close(); err != nil {
		t.Fatal(err)
	}
	names, err := os.ReadDir(dir)
	if err != nil || len(names) != 1 {
		t.Fatalf("the directory has %v (%v), want one file", names, err)
	}
	whole, err := os.ReadFile(filepath.Join(dir, names[0].Name()))
	if err != nil {
		t.Fatal(err)
	}
	for cut := range len(whole) + 1 {
		torn := t.TempDir()
		if err := os.WriteFile(filepath.Join(torn, names[0].Name()), whole[:cut], 0o600); err != nil {
			t.Fatal(err)
		}
		for range 2 { // it is written anew, and read again
			b, err := keeper(torn, 1)
			if err != nil {
				t.Fatalf("cut at %d: %v", cut, err)
			}
			got := stateOf(t, b)
			if !had[got] || cut == len(whole) && got != last {
				t.Fatalf("cut at %d: %s, which the session never was; at the end it was %s", cut, got, last)
			}
			if err := b.Close(); err != nil {
				t.Fatal(err)
			}
		}
	}
	lies := bytes.Repeat([]byte{7}, 100)
	if err := os.WriteFile(filepath.Join(dir, names[0].Name()), lies, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := keeper(dir, 1); !errors.Is(err, fix.ErrSessionFile) {
		t.Errorf("a file of something else gives %v, want ErrSessionFile", err)
	}
}

// TestSessionFileIsCompacted: a day of messages does not end in a file of all of them.
func TestSessionFileIsCompacted(t *testing.T) {
	dir := t.TempDir()
	a, err := keeper(dir, 1)
	if err != nil {
		t.Fatal(err)
	}
	s := a.Store(kept)
	message := bytes.Repeat([]byte{'x'}, 1000)
	for range 20_000 {
		if err := s.SaveMessageAndIncrNextSenderMsgSeqNum(s.NextSenderMsgSeqNum(), message); err != nil {
			t.Fatal(err)
		}
	}
	last := stateOf(t, a)
	if err := a.Close(); err != nil {
		t.Fatal(err)
	}
	names, err := os.ReadDir(dir)
	if err != nil || len(names) != 1 {
		t.Fatalf("the directory has %v (%v), want one file", names, err)
	}
	if info, err := names[0].Info(); err != nil || info.Size() > 5<<20 {
		t.Errorf("the file has %d bytes (%v) of 20 MB of messages, want few", info.Size(), err)
	}
	b, err := keeper(dir, 1)
	if err != nil {
		t.Fatal(err)
	}
	if got := stateOf(t, b); got != last {
		t.Error("what was kept is another thing after it")
	}
	if err := b.Close(); err != nil {
		t.Fatal(err)
	}
}
