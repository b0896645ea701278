package orders

import (
	"cmp"
	"slices"

	"github.com/failshut/failshut/market"
)

// reportKey identifies a report within its order. Entries from a version 4 checkpoint have kind 0.
type reportKey struct {
	exec string
	kind ExecType
}

type seenReport struct {
	reportKey
	cum market.Qty
}

func (r seenReport) compare(other seenReport) int {
	return cmp.Or(cmp.Compare(r.exec, other.exec), cmp.Compare(r.kind, other.kind))
}

// seenReports holds the CumQty of each report that was applied to an order. Most orders have too
// few to need a map.
type seenReports struct {
	few  []seenReport
	more map[reportKey]market.Qty // those beyond fewReports
}

const fewReports = 8

func (s *seenReports) get(k reportKey) (market.Qty, bool) {
	for i := range s.few {
		if s.few[i].reportKey == k {
			return s.few[i].cum, true
		}
	}
	cum, ok := s.more[k]
	return cum, ok
}

func (s *seenReports) put(k reportKey, cum market.Qty) {
	for i := range s.few {
		if s.few[i].reportKey == k {
			s.few[i].cum = cum
			return
		}
	}
	switch {
	case len(s.few) < fewReports:
		s.few = append(s.few, seenReport{k, cum})
	case s.more == nil:
		s.more = map[reportKey]market.Qty{k: cum}
	default:
		s.more[k] = cum
	}
}

// sorted returns all reports, after putting the first of them into few. The result depends only on
// the contents, and so does few afterwards.
func (s *seenReports) sorted() []seenReport {
	if s.more == nil {
		slices.SortFunc(s.few, seenReport.compare)
		return s.few
	}
	all := slices.Clone(s.few)
	for k, cum := range s.more {
		all = append(all, seenReport{k, cum})
	}
	slices.SortFunc(all, seenReport.compare)
	s.restore(all)
	return all
}

// restore replaces the contents with all, which it keeps.
func (s *seenReports) restore(all []seenReport) {
	s.few, s.more = all[:min(len(all), fewReports)], nil
	for _, r := range all[len(s.few):] {
		s.put(r.reportKey, r.cum)
	}
}
