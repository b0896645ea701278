package daemon

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/simserver"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim"
)

// checkVenueKind checks that a venue file is given if and only if a venue's kind is sim, and
// that the two files agree on the addresses of its feed.
func checkVenueKind(f, exchange *config.File) error {
	switch i := venueFor(f, exchange); {
	case i >= 0 && exchange == nil:
		return fmt.Errorf("%w: %s is an in-process exchange and needs a venue file (its config); pass one with --venue, or set the venue's kind to %q in the node's config", nodeplan.ErrKind, f.Node.Venues[i].Name, kindFIX)
	case i < 0 && exchange != nil:
		return fmt.Errorf("%w: a venue file (simulated exchange config) was given, but no venue is of kind %q; change the kind or omit the file", nodeplan.ErrKind, kindSim)
	case i >= 0 && !isBuiltin(exchange.Exchange):
		return checkFeedAddresses(f, f.Node.Venues[i].Name, exchange)
	}
	return nil
}

// venueFor returns the index of the venue that a venue file configures: the one of kind sim with the
// same name, or else the first of that kind. It returns -1 if there is none.
func venueFor(f, exchange *config.File) int {
	first := -1
	for i, v := range slices.Backward(f.Node.Venues) {
		if v.Kind != kindSim {
			continue
		}
		if first = i; exchange != nil && exchange.Exchange.Venue.Name == v.Name {
			break
		}
	}
	return first
}

// openExchanges starts an in-process exchange for each venue of kind sim.
func (d *Daemon) openExchanges(ctx context.Context) (err error) {
	for i, v := range d.cfg.File.Node.Venues {
		if v.Kind != kindSim {
			continue
		}
		file, dir := d.cfg.Venue, filepath.Join(d.cfg.Dir, "exchange")
		if i != venueFor(d.cfg.File, file) {
			if file, err = builtinExchange(d.cfg.File, i); err != nil {
				return err
			}
		}
		if isBuiltin(file.Exchange) {
			warnOfUnusedAddresses(d.cfg.File.Node, v.Name, func(_ string, err error) { d.cfg.Log.Warn(err.Error(), "event", "config") })
		} else {
			d.cfg.Progress("exchange: in this process; fix, venue.control, venue.data and ledger.file of %s apply only to failshut venue", file.Name)
		}
		if i > 0 {
			dir += "-" + string(v.Name)
		}
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return err
		}
		seed := uint64(file.Exchange.Venue.Seed) //nolint:gosec // at least 0
		cfg := simserver.ExchangeConfig{File: file.Exchange, Seed: seed, Log: d.cfg.Log, Embedded: isBuiltin(file.Exchange)}
		if err := d.openExchange(ctx, v.Name, d.ledgerIn(dir), cfg); err != nil {
			return err
		}
	}
	return nil
}

// openExchange starts a simulated exchange. If ledger, the path of its ledger, is empty, it keeps
// none.
func (s *process) openExchange(ctx context.Context, venue market.Venue, ledger string, cfg simserver.ExchangeConfig) error {
	if ledger != "" {
		cfg.Archive = filepath.Join(filepath.Dir(ledger), "ledger.jsonl")
		file, err := simserver.OpenLedger(ledger, cfg.Archive, cfg.File.Ledger.MaxSize)
		if err != nil {
			return err
		}
		s.files = append(s.files, file)
		cfg.Ledger = file
	}
	x, err := simserver.OpenExchange(context.WithoutCancel(ctx), cfg) // brief; see startWhole
	if err != nil {
		return fmt.Errorf("start the simulated exchange: %w", err)
	}
	if s.exchanges == nil {
		s.exchanges = map[market.Venue]*simserver.Exchange{}
	}
	s.exchanges[venue] = x
	return nil
}

// connectVenues points order entry and market data at the in-process exchanges, and for other venues
// at their adapters or configured addresses.
func (s *process) connectVenues(ctx context.Context, plan *nodeplan.Plan, env *node.Env, folder string) error {
	env.Ports = map[market.Venue]sim.Port{}
	for _, v := range plan.Venues {
		if err := s.connectOrders(ctx, plan, v, env); err != nil {
			return err
		}
	}
	return s.connectFeeds(ctx, plan, env, folder)
}

func (s *process) connectOrders(ctx context.Context, plan *nodeplan.Plan, v *nodeplan.VenuePlan, env *node.Env) error {
	x, paper := s.exchanges[v.Venue], s.paperVenues[v.Venue]
	switch {
	case paper != nil:
		env.Ports[v.Venue], env.Before = paper.Port(s.sys), append(env.Before, paper.Child())
	case x == nil && v.Kind == kindSim: // Check starts no exchange, and never logs on
		env.Ports[v.Venue] = &sim.Entrance{}
	case x == nil:
	case v.Kind == kindSim:
		env.Ports[v.Venue] = x.Port()
	default: // the demo's exchange serves FIX
		at, err := x.FIXAddr(ctx)
		if err != nil {
			return err
		}
		for i := range plan.Accounts {
			plan.Accounts[i].Addr = at.String()
		}
	}
	return nil
}
