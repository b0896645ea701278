package orders

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
)

func (m *historyMember) replayedUpTo(covers journal.LSN) *Checkpoint {
	state := NewCheckpoint(nil)
	for r, err := range m.log.Replay() {
		m.must(errors.Join(err, state.Fold(r)))
		if state.At() == covers {
			break
		}
	}
	return state
}

func (m *historyMember) joined(parts iter.Seq2[[]byte, error]) (all []byte) {
	for part, err := range parts {
		m.must(err)
		all = append(all, part...)
	}
	return all
}

// tradeAtRandom writes orders that fill at once, late or never, and busts of earlier fills.
func (m *historyMember) tradeAtRandom(r *rand.Rand, late, filled *[]Report) {
	take := func(from *[]Report) Report {
		n := r.IntN(len(*from))
		taken := (*from)[n]
		*from = slices.Delete(*from, n, n+1)
		return taken
	}
	for range r.IntN(900) {
		order, fill := m.trade(market.Qty(1+r.IntN(9))*market.Qty(1-2*r.IntN(2)), market.Price(50+r.IntN(9)))
		m.write(order)
		if r.IntN(40) == 0 {
			*late = append(*late, fill)
			continue
		}
		m.write(fill)
		*filled = append(*filled, fill)
		switch n := r.IntN(200); {
		case n < 4 && len(*late) > 0:
			m.write(take(late))
		case n == 4:
			bust := take(filled)
			bust.Type, bust.ExecRef, bust.ExecID, bust.Cum = ExecBust, bust.ExecID, "b"+bust.ExecID, 0
			m.write(bust)
		}
	}
}

func TestHistoryGivesTheCheckpointThatAReplayWouldWrite(t *testing.T) {
	for seed := range uint64(2) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			f, m := newHistoryFirm(t)
			var late, filled []Report
			given, pages := 0, 0
			for round := range 14 {
				m.tradeAtRandom(r, &late, &filled)
				switch r.IntN(6) {
				case 0:
					f.pass(historyDay) // the history lists the positions
				case 1:
					m.restart()
				case 2:
					m.write(Crash{})
				}
				for _, due := m.log.Due(); !due; _, due = m.log.Due() {
					m.pad()
				}
				m.fill(1, 50) // the history reads beyond the checkpoint
				f.pass(time.Second)
				covers, _ := m.log.Due()
				state := m.replayedUpTo(covers)
				if parts := m.store.TakeCheckpoint(covers); parts != nil {
					given++
					pages = len(state.accounts["A1"].m.archive.pages)
					if !bytes.Equal(m.joined(parts), m.joined(state.Parts(journal.MaxPart))) {
						t.Fatalf("round %d: the history's checkpoint differs from that of a replay", round)
					}
				}
				if m.store.TakeCheckpoint(covers) != nil {
					t.Fatalf("round %d: the history keeps a checkpoint that was taken", round)
				}
				m.writeCheckpoint(state)
			}
			if given < 7 || pages == 0 {
				t.Errorf("the history gave %d of 14 checkpoints, the last with %d pages; want most, and some pages", given, pages)
			}
		})
	}
}

func TestHistoryGivesNoCheckpointThatItHasNotReached(t *testing.T) {
	f, m := newHistoryFirm(t)
	m.fill(1, 50)
	m.pad()
	m.disk.fault = func() error { return errors.New("broken") }
	f.pass(time.Second)
	if covers, due := m.log.Due(); !due || m.store.TakeCheckpoint(covers) != nil {
		t.Errorf("a checkpoint is due: %t; want one, and nothing from a history whose disk fails", due)
	}
}
