package risk

import (
	"encoding/json"

	"github.com/failshut/failshut/market"
)

// A standby that is down stays listed while no order waits, but misses the account's day file. The owner
// therefore also keeps the file's baselines and samples in a replicated record.

// sharedDay is the value of that record.
type sharedDay struct {
	dayMark
	Tenure uint64 `json:"tenure"` // the takeover by which its writer owned the account

	Samples []outageSample `json:"samples,omitempty"`
	Omitted bool           `json:"omitted,omitempty"` // there are samples, but they do not fit
}

func sharedDayKey(a market.Account) string { return "day/" + string(a) }

// shareDays proposes the baselines that have been saved since the last call.
func (h *Holder) shareDays(l *ledger) {
	for _, d := range h.engine.cfg.Duties {
		a := l.accounts[string(d.Account)]
		if a == nil || a.inc != h.inc || a.matched == "" || !l.keepsCopies && len(a.inSync) == 0 || a.provisional() {
			continue
		}
		pnl := &h.engine.gates[d.Account].pnl
		kept := pnl.kept.Load()
		if kept == nil || kept == pnl.shared.Load() {
			continue
		}
		day := sharedDay{dayMark: kept.dayMark, Tenure: a.taken, Samples: thinned(kept.Samples, maxSharedMarks)}
		value, _ := json.Marshal(day) // none of its types fails to encode
		if len(day.Samples) > 0 && !l.records.Fits(sharedDayKey(d.Account), string(value)) {
			day.Samples, day.Omitted = nil, true
			value, _ = json.Marshal(day)
		}
		if r := l.records.Get(sharedDayKey(d.Account)); r.Value == string(value) || !l.records.Fits(r.Key, string(value)) {
			pnl.shared.Store(kept)
		} else {
			h.propose(r.Key, &setRecord{r.Key, string(value), r.Revision})
		}
	}
}

// catchUpDay brings the loaded baselines up to those of the previous owner.
func (g *Gate) catchUpDay() {
	r, tenure := &g.pnl, g.ownership.Load().taken
	var s sharedDay
	if tenure == 0 || json.Unmarshal([]byte(g.engine.Records().Get(sharedDayKey(g.account)).Value), &s) != nil {
		return
	}
	if s.Tenure >= tenure || s.Taken != r.day.Taken || s.dayMark == r.day || g.dayIsElsewhere() {
		return
	}
	if newer := s.Sampled > r.day.Sampled; newer && s.Omitted {
		r.lost = true
	} else if newer {
		r.outage.samples, r.day.Sampled = s.Samples, s.Sampled
	}
	s.Sampled = r.day.Sampled
	switch {
	case s.Begun > r.day.Begun:
		r.day, r.positions = s.dayMark, dayPositions{}
	case s.Begun == r.day.Begun && s.From == r.day.From && s.Valuation == r.day.Valuation:
		r.day.Peak, r.day.Last = r.day.Peak.Max(s.Peak), s.Last
	}
	r.kept.Store(nil)
}
