package main

import (
	"context"
	"fmt"
	"net/url"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim/ledger"
)

// book is what a node knows of an account that it has.
type book struct {
	positions map[market.Symbol]market.Qty
	orders    []ledger.NodeOrder
	execs     []string
	inherited bool // from another node, whose journal it does not have: it knows what is held, and not how that came about
}

// books are those of all accounts that somebody has, after everything is shut and over.
func (c *cluster) books(ctx context.Context) (map[market.Account]*book, error) {
	all := map[market.Account]*book{}
	for _, n := range c.nodes {
		if n.has(true) {
			continue
		}
		accounts, err := n.accounts(ctx)
		if err != nil {
			return nil, err
		}
		for _, a := range accounts {
			if all[a], err = n.book(ctx, a); err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}

// accounts are those that a node has now.
func (n *node) accounts(ctx context.Context) (out []market.Account, err error) {
	var answer struct {
		Accounts []struct{ Account market.Account }
	}
	err = n.ask(ctx, "/api/v1/status", &answer)
	for _, a := range answer.Accounts {
		out = append(out, a.Account)
	}
	return out, err
}

func (n *node) book(ctx context.Context, account market.Account) (*book, error) {
	b := &book{positions: map[market.Symbol]market.Qty{}, inherited: account != homes[n.id]}
	var held struct {
		Positions []struct {
			Symbol market.Symbol
			Qty    market.Qty
		}
	}
	if err := n.ask(ctx, "/api/v1/positions?account="+string(account), &held); err != nil {
		return nil, err
	}
	for _, p := range held.Positions {
		b.positions[p.Symbol] += p.Qty
	}
	for after, left := "", true; left; {
		var page struct {
			Next   *string
			Orders []struct {
				ID     string
				IDs    []market.ClOrdID
				Cum    market.Qty
				Closed bool
			}
		}
		if err := n.ask(ctx, "/api/v1/orders?limit=10000&account="+string(account)+after, &page); err != nil {
			return nil, err
		}
		for _, o := range page.Orders {
			for _, id := range o.IDs {
				b.orders = append(b.orders, ledger.NodeOrder{ID: id, Ended: o.Closed})
			}
			if o.Cum == 0 {
				continue
			}
			execs, err := n.executions(ctx, o.ID)
			if err != nil {
				return nil, err
			}
			b.execs = append(b.execs, execs...)
		}
		if left = page.Next != nil; left {
			after = "&after=" + url.QueryEscape(*page.Next)
		}
	}
	return b, nil
}

func (n *node) executions(ctx context.Context, order string) (out []string, err error) {
	var answer struct {
		Orders []struct{ Executions []struct{ Exec string } }
	}
	if err := n.ask(ctx, "/api/v1/orders/"+order, &answer); err != nil {
		return nil, err
	}
	if len(answer.Orders) != 1 {
		return nil, fmt.Errorf("%s answers %d orders of the id %s, want one", n.id, len(answer.Orders), order)
	}
	for _, e := range answer.Orders[0].Executions {
		out = append(out, e.Exec)
	}
	return out, nil
}
