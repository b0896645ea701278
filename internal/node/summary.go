package node

import (
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds/judge"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/sim/ledger"
)

// MailboxCounts holds a mailbox's message totals across restarts, taken after shutdown.
type MailboxCounts struct {
	Name     string            `json:"name"`
	Accepted uint64            `json:"accepted"`
	Handled  uint64            `json:"handled"`
	Dropped  map[string]uint64 `json:"dropped"`
	Queued   int               `json:"queued"`
}

// AppendFindings appends the text of each failed ledger check.
func AppendFindings(to []string, findings []ledger.Finding) []string {
	for _, f := range findings {
		to = append(to, f.String())
	}
	return to
}

// CountMailboxes returns the totals of every mailbox, sorted by name, and describes each mailbox
// whose accepted messages are not all accounted for.
func CountMailboxes(systems ...*actors.System) (out []MailboxCounts, unbalanced []string) {
	for _, sys := range systems {
		for _, b := range sys.Boxes() {
			t := b.Total()
			m := MailboxCounts{Name: string(b.Name), Accepted: t.Accepted, Handled: t.Handled, Dropped: map[string]uint64{}, Queued: t.Queued}
			if b.Name == "" {
				m.Name = "ended:" + string(b.Class)
			}
			if sys.Name() != "node" {
				m.Name = sys.Name() + ":" + m.Name
			}
			sum := m.Handled + uint64(m.Queued)
			for reason, n := range t.Dropped.All() {
				m.Dropped[reason.String()] = n
				sum += n
			}
			if sum != m.Accepted {
				unbalanced = append(unbalanced, fmt.Sprintf("mailbox %s: accepted %d, handled + dropped + queued %d", m.Name, m.Accepted, sum))
			}
			out = append(out, m)
		}
	}
	slices.SortFunc(out, func(a, b MailboxCounts) int { return strings.Compare(a.Name, b.Name) })
	return out, unbalanced
}

// ReplayConfig configures a replay, which runs a recording through a full node in virtual time and
// fills orders against the recorded book.
//
// Package backtest uses it. It is declared here because the released API of package bench refers to
// it by this import path.
type ReplayConfig struct {
	Format    judge.Format
	Files     []string
	Snapshots []string
	Strategy  string           // strategy to run if Config is nil
	Params    string           // YAML overrides of Strategy's default parameters
	Config    *config.File     // validated node config; nil uses the replay defaults
	From      market.Timestamp // earlier packets only build the books; 0 for no limit
	Until     market.Timestamp // exclusive end of the replay; 0 for no limit
	Seed      uint64
	Defs      strategy.Defs
	Ledger    io.Writer // receives the paper venue's ledger; may be nil
	Events    io.Writer // receives the event log; may be nil
	Log       *slog.Logger

	Symbols  []market.Symbol    // symbols to trade if Config is nil; empty selects all
	Messages []string           // files of outside messages, as JSON lines
	Series   []string           // CSV files of outside messages, each as TOPIC=FILE
	Progress func(done float64) // called every few thousand packets with 0 to 1; may be nil
}
