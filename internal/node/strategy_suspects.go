package node

import "github.com/failshut/failshut/market"

// suspects returns the strategies of an account that are not stopped and have the user's code.
func (ss *strategies) suspects(a market.Account) (out []*hostedStrategy) {
	for _, s := range ss.all {
		if s.spec.Trades(a) && !s.isShell() && len(stopsOf(s.risk, s.name)) == 0 {
			out = append(out, s)
		}
	}
	return out
}
