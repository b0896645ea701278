package daemon

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/overrides"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/node/redeploy"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// HoldingsPath is the endpoint that returns redeploy.Holdings.
const HoldingsPath = "/api/v1/node/holdings"

// ReadHoldings returns what the node with the data directory dir holds, and writes nothing. It asks
// that node through its socket. If the node is stopped, or does not serve the request, it reads the
// directory.
func ReadHoldings(ctx context.Context, f *config.File, dir string) (redeploy.Holdings, error) {
	socket := f.Node.Admin.Socket.Path
	if !filepath.IsAbs(socket) {
		socket = filepath.Join(dir, socket)
	}
	var running bool
	if client, err := control.Dial("unix:"+socket, ""); err == nil {
		status, body, err := client.Get(ctx, HoldingsPath)
		if err == nil && status == http.StatusOK {
			return DecodeHoldings(body)
		}
		running = err == nil || ctx.Err() != nil // the socket of a stopped node fails at once
	}
	held, err := redeploy.Read(journal.ReplayDir(journal.OS(), filepath.Join(dir, journalDir)), nil)
	if err != nil {
		return redeploy.Holdings{}, err
	}
	stored, err := overrides.ReadStored(filepath.Join(dir, "snapshots", "params.json"))
	return redeploy.Holdings{Accounts: held, Overrides: stored, Settings: readSettings(dir), Unserved: running}, err
}

// DecodeHoldings decodes the response of HoldingsPath.
func DecodeHoldings(body []byte) (h redeploy.Holdings, _ error) {
	if err := json.Unmarshal(body, &h); err != nil {
		return h, fmt.Errorf("decode the node's holdings: %w", err)
	}
	if h.Schema != redeploy.HoldingsSchema {
		return h, fmt.Errorf("the node's response has schema %q, want %q", h.Schema, redeploy.HoldingsSchema)
	}
	return h, nil
}

// PlanStart returns what a start of this binary with f would do with h. f must have passed Check.
// An error wraps nodeplan.ErrKind if the start would reject f.
func PlanStart(f *config.File, defs strategy.Defs, h redeploy.Holdings) (redeploy.Plan, error) {
	earlier := redeploy.Earlier{
		Manifests: redeploy.ManifestsOf(h.Accounts),
		Names:     h.Names,
		Holds:     func(i market.Instrument) bool { return redeploy.Holds(h.Accounts, i) },
	}
	_, plan, err := redeploy.Retain(f.WithPlaceholders(), defs, earlier)
	if err != nil {
		return redeploy.Plan{}, err
	}
	shortenBars(plan, f.Node.Venues, func(string, ...any) {})
	d := redeploy.Describe(plan)
	d.Identities, err = redeploy.Identify(plan, h.Overrides)
	if err != nil {
		return redeploy.Plan{}, err
	}
	d.Others = d.OthersOf(h)
	p := redeploy.Compare(redeploy.WithNewAccounts(h, d), d)
	p.VoteUnknown = len(plan.Others) > 0 && h.Vote == nil
	p.CompareShutdown(h, d)
	p.CompareKeys(h.Settings, config.SettingsOf(f, plan.Retained.Aliases))
	p.CompareMemory(h.MemoryLimits, redeploy.MemoryLimits(plan))
	return p, nil
}
