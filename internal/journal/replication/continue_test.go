package replication

import (
	"bytes"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/journal"
)

// continuing returns a pair in sync whose nodes read positions, and which has sent one whole copy.
func continuing(t *testing.T) *pair {
	p := newPair(t)
	p.view.Continues = true
	p.owner.Start(p.primary, p.view)
	p.until(time.Second, "the standby is listed", p.listed)
	return p
}

func TestNewStreamContinuesIfItCan(t *testing.T) {
	miss := func(records, size int) func(*pair) {
		return func(p *pair) {
			for range records {
				p.note(pattern(size))
			}
		}
	}
	for name, tt := range map[string]struct {
		meanwhile func(*pair)
		copies    int
	}{
		"nothing missed":                     {func(*pair) {}, 1},
		"all retained records":               {miss(maxRetained-1, 10), 1},
		"too many records":                   {miss(maxRetained, 10), 2},
		"too many bytes":                     {miss(maxRetainedBytes/journal.MaxBody+1, journal.MaxBody), 2},
		"the owner's journal was reopened":   {func(p *pair) { p.primary.restarts++ }, 2},
		"the standby's journal was reopened": {func(p *pair) { p.copy.restarts++ }, 2},
		"an older release":                   {func(p *pair) { p.view.Continues = false }, 2},
		"a record of the start was rejected": {func(p *pair) {
			p.note([]byte("start"))
			p.primary.full = true
			if _, err := p.owner.Append(p.primary, journal.KindFirst, 1, nil); err == nil {
				p.t.Fatal("a full journal took a record")
			}
			p.primary.full = false
		}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			p := continuing(t)
			p.owner.Stop()
			tt.meanwhile(p)
			p.owner.Start(p.primary, p.view)
			p.until(StallAfter/10, "the order is released", p.released(p.append([]byte("order"))))
			if p.copies != tt.copies || !p.owner.Status()[0].InSync {
				t.Errorf("%d whole copies and status %+v, want %d and in sync", p.copies, p.owner.Status(), tt.copies)
			}
			got, want := bytes.Join(p.copy.bodies, nil), bytes.Join(p.primary.bodies, nil)
			if p.copies == 1 && !bytes.Equal(got, want) {
				t.Errorf("the standby has %d bytes of records, want the owner's %d", len(got), len(want))
			}
		})
	}
}

func TestContinuedCopyGetsTheFilesWithoutDelayingOrders(t *testing.T) {
	p := continuing(t)
	p.holdCopies = true
	p.files["day"] = []byte("day")
	p.owner.Start(p.primary, p.view)
	p.until(StallAfter/10, "the order is released", p.released(p.append([]byte("order"))))
	if p.pass(2 * StallAfter); !p.owner.Status()[0].InSync || p.owner.Status()[0].Drained {
		t.Fatalf("status %+v, want in sync, but not drained", p.owner.Status())
	}
	p.holdCopies = false
	p.until(time.Second, "it is drained", func() bool { return p.owner.Status()[0].Drained })
	if string(p.stored["day"]) != "day" {
		t.Errorf("the standby has the file %q", p.stored["day"])
	}
}

// A standby refuses the new owner's stream until its own replica shows the takeover.
func TestFirstOrderWaitsLongerForACopyThatCanContinue(t *testing.T) {
	p := continuing(t)
	p.copy.low = true
	p.owner.Start(p.primary, p.view)
	lsn := p.append([]byte("order"))
	p.pass(StallAfter - 60*time.Millisecond)
	p.copy.low = false
	if p.until(60*time.Millisecond, "the order is released", p.released(lsn)); p.view.Revision != 1 {
		t.Errorf("the list has revision %d, want it unchanged", p.view.Revision)
	}
}

func TestSilentStandbyDelaysATakeoverBriefly(t *testing.T) {
	p := continuing(t)
	v := View{Taken: 7, InSync: []string{"n2"}, Live: []string{"n2"}, Continues: true}
	for _, pass := range []time.Duration{0, fetchWithin - 1} {
		p.now += pass
		if p.standby.Tick(); p.standby.Claim(v) {
			t.Fatal("Claim() = true while the fetch has time")
		}
	}
	p.now++
	if p.standby.Tick(); !p.standby.Claim(v) {
		t.Error("Claim() = false after the fetch has timed out")
	}
}
