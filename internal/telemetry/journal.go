package telemetry

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/telemetry/series"
)

var (
	journalSync = histogram("journal_sync_seconds",
		"Time to write and sync a batch of journal records.", series.FastBuckets)
	journalRecords = histogram("journal_records_per_sync",
		"Records in each synced batch.", prometheus.ExponentialBuckets(1, 4, 7))
)

// JournalEvents returns hooks that time the batches of one open journal.
func (m *Monitor) JournalEvents() journal.Events {
	if m == nil {
		return journal.Events{}
	}
	took, sizes := m.metrics.timer(journalSync), m.metrics.timer(journalRecords).histogram
	var began int64 // batches do not overlap
	return journal.Events{
		BatchBegin: func() { began = m.node.Now().Mono },
		BatchEnd: func(records, _ int, err error) {
			if err == nil {
				took.Observe(time.Duration(m.node.Now().Mono - began))
				sizes.Observe(float64(records))
			}
		},
	}
}
