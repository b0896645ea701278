package replication

import (
	"bytes"
	"errors"
	"reflect"
	"testing"
	"time"

	"github.com/failshut/failshut/cluster"
	"github.com/failshut/failshut/internal/journal"
)

func TestOrderWaitsForTheStandbysDisk(t *testing.T) {
	p := inSync(t)
	p.copy.stalled = true
	lsn := p.append([]byte("order"))
	if p.flush(); p.released(lsn)() {
		t.Fatal("released before the standby's sync")
	}
	p.copy.durable = len(p.copy.bodies)
	p.standby.Durable()
	if p.flush(); !p.released(lsn)() {
		t.Fatal("not released after the standby's sync")
	}
}

func TestStalledStandbyIsUnlistedWithinASecondAndReturns(t *testing.T) {
	p := inSync(t)
	p.copy.stalled = true
	lsn := p.append([]byte("order"))
	if p.pass(StallAfter - 20*time.Millisecond); !p.listed() || p.released(lsn)() {
		t.Fatal("the owner gave up early")
	}
	p.until(time.Second-StallAfter, "the order is released", p.released(lsn))
	if s := p.owner.Status()[0]; p.listed() || s.InSync || s.Lag < StallAfter || s.Why != "it did not acknowledge in time" || p.whyUnlisted != s.Why {
		t.Fatalf("status %+v, reported %q, want an unlisted standby and the reason", s, p.whyUnlisted)
	}
	p.copy.stalled, p.copy.durable = false, len(p.copy.bodies)
	p.standby.Durable()
	p.until(2*rejoinAfter, "the standby is listed again", p.listed)
	if p.copies != 1 {
		t.Errorf("%d copies, want the first stream to continue", p.copies)
	}
}

func TestAbsentStandbyStaysListedUntilAnOrderWaits(t *testing.T) {
	for name, fail := range map[string]func(*pair){
		"stalled": func(p *pair) { p.copy.stalled = true },
		"evicted": func(p *pair) { p.view.Live = nil },
	} {
		p := inSync(t)
		fail(p)
		p.note([]byte("fill"))
		p.owner.SetFile("day", []byte("day"))
		if p.pass(time.Minute); !p.listed() || p.owner.Status()[0].InSync {
			t.Fatalf("%s: listed %t with status %+v, want it listed and reported as behind", name, p.listed(), p.owner.Status())
		}
		lsn := p.append([]byte("order"))
		if p.tick(); p.listed() || !p.released(lsn)() {
			t.Errorf("%s: the order waits for more than one Raft commit", name)
		}
	}
}

func TestFirstOrderDoesNotWaitForALongCopy(t *testing.T) {
	p := inSync(t)
	p.holdCopies = true
	p.owner.Start(p.primary, p.view)
	p.until(120*time.Millisecond, "the order is released", p.released(p.append([]byte("order"))))
	p.holdCopies = false
	p.until(heartbeatEvery+40*time.Millisecond, "the standby is listed again", p.listed)
}

func TestReplacedStandbyIsUnlisted(t *testing.T) {
	p := inSync(t)
	p.view.Standbys, p.view.Live = []string{"n2"}, nil
	p.until(StallAfter, "it is unlisted", func() bool { return !p.listed() })
}

func TestLostMessageStartsANewStream(t *testing.T) {
	p := inSync(t)
	p.append([]byte(" lost"))
	p.wire = nil
	lsn := p.append([]byte(" next"))
	if p.flush(); p.released(lsn-1)() || len(p.errs) != 1 {
		t.Fatalf("released up to %d, errors %v, want a gap and no release", p.owner.Replicated(), p.errs)
	}
	p.until(StallAfter/2, "the order is released", p.released(lsn))
	if got := string(p.copy.bodies[len(p.copy.bodies)-1]); got != "start lost next" || p.view.Revision != 1 {
		t.Errorf("the new copy is %q at revision %d, want all records and an unchanged list", got, p.view.Revision)
	}
}

func TestSilentStreamIsReplaced(t *testing.T) {
	p := inSync(t)
	for range window {
		p.append([]byte("lost"))
	}
	p.wire = nil // the window is full, so no heartbeat reveals the gap
	p.until(time.Second, "the standby is unlisted", func() bool { return !p.listed() })
	p.until(abandonAfter+rejoinAfter, "the standby is listed again", p.listed)
}

func TestQueueIsBounded(t *testing.T) {
	p := newPair(t)
	p.holdCopies = true
	p.owner.Start(p.primary, p.view)
	p.flush()
	body := make([]byte, journal.MaxBody)
	for range maxQueued / len(body) {
		p.append(body)
	}
	if !p.owner.Wanted(p.builds[0]) {
		t.Fatal("the stream ended before its queue was full")
	}
	lsn := p.append(body)
	if s := p.owner.Status()[0]; p.owner.Wanted(p.builds[0]) || s.Why != "it fell too far behind" || !p.released(lsn)() {
		t.Fatalf("status %+v, want no stream and orders that do not wait", s)
	}
}

func TestRecordsFollowTheCopyThatWasBuiltMeanwhile(t *testing.T) {
	p := newPair(t)
	p.holdCopies = true
	p.owner.Start(p.primary, p.view)
	p.flush()
	at := p.append([]byte("covered by a checkpoint"))
	p.append([]byte("later"))
	p.owner.SetFile("day", []byte("new"))
	p.owner.Install(p.builds[0], at, []journal.Record{{Body: []byte("copy ")}}, map[string][]byte{"day": []byte("old")})
	p.until(time.Second, "the standby is listed", p.listed)
	if got := string(bytes.Join(p.copy.bodies, nil)); got != "copy later" || string(p.stored["day"]) != "new" {
		t.Errorf("the standby has records %q and file %q", got, p.stored["day"])
	}
}

func pattern(size int) []byte {
	b := make([]byte, size)
	for i := range b {
		b[i] = byte(i % 251)
	}
	return b
}

func TestLargeCopyAndFilesFitTheClusterLink(t *testing.T) {
	p := newPair(t)
	p.append(pattern(1 << 20))
	p.files = map[string][]byte{"empty": nil, "exact": pattern(2 * maxChunk), "largest": pattern(maxFile)}
	p.owner.Start(p.primary, p.view)
	for !p.proposalIsOpen {
		p.step()
	}
	for name, want := range p.files {
		if got, stored := p.stored[name]; !stored || !bytes.Equal(got, want) {
			t.Errorf("file %s has %d bytes when the standby is proposed, want %d", name, len(got), len(want))
		}
	}
	if !bytes.Equal(bytes.Join(p.copy.bodies, nil), bytes.Join(p.primary.bodies, nil)) || p.largest > cluster.MaxCommand {
		t.Errorf("the copy differs, or a message of %d bytes is too large", p.largest)
	}
}

func TestLargeFileDelaysNoOrder(t *testing.T) {
	p := inSync(t)
	p.owner.SetFile("snapshot", pattern(1<<20))
	lsn := p.append([]byte("order"))
	for range 4 { // one chunk, the order, and their replies
		p.step()
	}
	if !p.released(lsn)() || p.owner.Status()[0].Drained {
		t.Fatalf("released up to %d with status %+v, want the order ahead of the file", p.owner.Replicated(), p.owner.Status())
	}
	if p.flush(); !bytes.Equal(p.stored["snapshot"], pattern(1<<20)) || !p.owner.Status()[0].Drained {
		t.Error("the file did not arrive whole")
	}
}

// Each attempt replays the account on the owner and appends it to the standby's journal.
func TestFailingStandbyGetsAtMostOneCopyASecond(t *testing.T) {
	for name, fail := range map[string]func(p *pair, on bool){
		"dead journal": func(p *pair, on bool) {
			p.copy.state = map[bool]journal.State{true: journal.Dead, false: journal.OK}[on]
		},
		"full disk": func(p *pair, on bool) { p.copy.low = on },
		"unwritable file": func(p *pair, on bool) {
			p.storeErr = map[bool]error{true: errors.New("read-only file system")}[on]
			p.files["day"] = []byte("day")
			p.owner.SetFile("day", p.files["day"])
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := inSync(t)
			fail(p, true)
			p.append([]byte("order"))
			if p.pass(5 * time.Second); p.listed() || p.copies > 7 {
				t.Fatalf("listed %v after %d copies in 5 s", p.listed(), p.copies)
			}
			if p.storeErr == nil && len(p.errs) != 1 {
				t.Errorf("the standby reported %d errors, want one", len(p.errs))
			}
			fail(p, false)
			p.until(2*rejoinAfter, "the standby is listed again", p.listed)
		})
	}
}

func TestClaimEndsTheStreamForGood(t *testing.T) {
	p := inSync(t)
	if !p.standby.Claim(View{Taken: 7}) {
		t.Fatal("Claim() = false without pending files")
	}
	records, lsn := len(p.copy.bodies), p.append([]byte("order"))
	if p.pass(StallAfter / 2); p.released(lsn)() || len(p.copy.bodies) != records {
		t.Error("the standby accepted a record of the deposed owner")
	}
}

func TestLateClaimLeavesTheNextOwnersStream(t *testing.T) {
	p := newPair(t)
	p.view.Taken = 9
	p.owner.Start(p.primary, p.view)
	p.until(time.Second, "the standby is listed", p.listed)
	if p.standby.Claim(View{Taken: 7}) {
		t.Error("Claim() = true for a takeover that a later one has superseded")
	}
	lsn := p.append([]byte("order"))
	if p.flush(); !p.released(lsn)() {
		t.Error("the standby left its owner's stream")
	}
}

func TestStandbyFollowsAnOwnerWhoseJournalWasReplaced(t *testing.T) {
	p := newPair(t)
	for _, restarts := range []uint32{3, 0} {
		p.owner, p.primary.restarts, p.view.InSync = NewOwner(p.owner.cfg), restarts, nil
		p.view.Incarnation++
		p.owner.Start(p.primary, p.view)
		p.until(time.Second, "the standby is listed", p.listed)
	}
}

func TestClaimWaitsForReceivedFiles(t *testing.T) {
	p := inSync(t)
	p.owner.SetFile("day", []byte("day"))
	m, err := Decode(p.wire[0])
	if err = errors.Join(err, p.standby.Receive("n0", &m)); err != nil || p.standby.Claim(View{Taken: 7}) {
		t.Fatalf("error %v, or the account may start before its file is stored", err)
	}
	if err := p.standby.StoreFiles(); err != nil || !p.standby.Claim(View{Taken: 7}) || string(p.stored["day"]) != "day" {
		t.Fatalf("error %v, or the account may not start with file %q", err, p.stored["day"])
	}
	// The second claim may be that of a strategy, while the account itself still waits.
	if !p.standby.TakeRefusedClaim() || p.standby.TakeRefusedClaim() {
		t.Error("want the refused claim to be reported once, although a later one has succeeded")
	}
}

func TestOwnerReleasesNothingOnceStoppedOrDeposed(t *testing.T) {
	for name, end := range map[string]func(o *Owner){"stopped": (*Owner).Stop, "deposed": func(o *Owner) { o.Tick(View{Taken: 7}) }} {
		p := inSync(t)
		end(p.owner)
		p.append([]byte("order"))
		if p.pass(time.Second); p.owner.Replicated() != 0 || p.owner.Status() != nil {
			t.Errorf("%s: released up to %d", name, p.owner.Replicated())
		}
	}
}

func FuzzDecode(f *testing.F) {
	for _, m := range []Message{
		{Account: account, stream: streamID{7, 1, 1}, seq: 1},
		{Account: account, Reply: true, stream: streamID{7, 1, 1}, seq: 3, journal: JournalID{"20", 4}},
		{Account: account, stream: streamID{taken: 7}, purpose: fetchRequest, at: position{3, 1 << 60}},
		{Account: account, stream: streamID{7, 1, 1}, seq: 2, purpose: trackedStream, at: position{3, 9}},
		{Account: account, seq: 1, records: []journal.Record{{Kind: 16, Version: 4, Body: []byte("order")}}, chunk: chunk{"day", []byte("x"), true, true}},
	} {
		b := m.encode()
		if got, err := Decode(b); err != nil || !reflect.DeepEqual(got, m) {
			f.Fatalf("Decode() = %+v, %v, want %+v", got, err, m)
		}
		f.Add(b)
		f.Add(b[:len(b)-1])
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := Decode(b)
		if err != nil {
			if !errors.Is(err, ErrMessage) {
				t.Fatalf("Decode() error = %v, want ErrMessage", err)
			}
			return
		}
		if again := m.encode(); !bytes.Equal(again, b) {
			t.Fatalf("%x is encoded again as %x", b, again)
		}
		p := inSync(t) // neither end may panic on it
		p.owner.Receive("n1", &m)
		_ = p.standby.Receive("n0", &m)
		p.flush()
	})
}
