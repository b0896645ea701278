package main

import (
	"context"
	"fmt"
	"net/url"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim/ledger"
)

// book is a node's record of one account.
type book struct {
	positions map[market.Symbol]market.Qty
	orders    []ledger.NodeOrder
	execs     []string
	inherited bool // taken over from another node, so earlier executions are unknown
}

// books fetches the records of all accounts from the running nodes. Call it after trading has
// stopped.
func (c *cluster) books(ctx context.Context) (map[market.Account]*book, error) {
	all := map[market.Account]*book{}
	for _, n := range c.nodes {
		if n.exited() {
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

// accounts returns the accounts that the node currently owns.
func (n *node) accounts(ctx context.Context) (out []market.Account, err error) {
	var answer struct {
		Accounts []struct{ Account market.Account }
	}
	err = n.get(ctx, "/api/v1/status", &answer)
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
	if err := n.get(ctx, "/api/v1/positions?account="+string(account), &held); err != nil {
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
		if err := n.get(ctx, "/api/v1/orders?limit=10000&account="+string(account)+after, &page); err != nil {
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
	if err := n.get(ctx, "/api/v1/orders/"+order, &answer); err != nil {
		return nil, err
	}
	if len(answer.Orders) != 1 {
		return nil, fmt.Errorf("%s returned %d orders with ID %s, want one", n.id, len(answer.Orders), order)
	}
	for _, e := range answer.Orders[0].Executions {
		out = append(out, e.Exec)
	}
	return out, nil
}
