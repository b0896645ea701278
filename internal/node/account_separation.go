package node

import (
	"maps"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/util/deaths"
	"github.com/failshut/failshut/market"
)

// separation spreads accounts that have died together over the nodes. Their strategies are held
// meanwhile, because one of them may kill this node. It is not safe for concurrent use.
type separation struct {
	deadline int64                        // monotonic; 0 if no account waits
	moves    map[market.Account]*tiedMove // by the first account of each group; nil until planned
	accounts []market.Account             // that wait for the moves
}

type tiedMove struct {
	to       string
	handover *Handover // nil between attempts
	retryAt  int64
}

func (s *separation) active() bool { return s.deadline != 0 }

// advance polls the moves. Once they have ended or the time is up, it returns the accounts that
// have waited.
func (s *separation) advance(n *Node, tenures watchedTenures) (done []market.Account) {
	now := n.Now().Mono
	if s.moves == nil {
		s.accounts = slices.DeleteFunc(slices.Sorted(maps.Keys(tenures)), func(a market.Account) bool {
			return tenures[a].phase != tenureSeparating
		})
		if len(s.accounts) == 0 {
			*s = separation{}
			return nil
		}
		if s.deadline == 0 {
			s.deadline = now + int64(deaths.SeparateWithin)
		}
		s.moves = planSeparation(n, s.accounts, tenures, now >= s.deadline-int64(deaths.SeparateWithin/2))
	}
	pending := s.moves == nil
	for _, a := range slices.Sorted(maps.Keys(s.moves)) {
		pending = s.moves[a].poll(n, a) || pending
	}
	if pending && now < s.deadline && !n.Stopper.stopping() {
		return nil
	}
	for _, m := range s.moves {
		if m.handover != nil {
			m.handover.End()
		}
	}
	done = s.accounts
	*s = separation{}
	return done
}

// planSeparation sends each group of accounts to the usable node that has the fewest of them. It
// returns nil while a node that is restarting could improve the result or, unless late, a tied
// account has yet to arrive.
func planSeparation(n *Node, accounts []market.Account, tenures watchedTenures, late bool) map[market.Account]*tiedMove {
	arriving := func(other string) bool {
		owner, _ := n.Risk.Owner(market.Account(other))
		unjudged := owner == n.plan.Node && !slices.Contains(accounts, market.Account(other))
		return unjudged || !n.Risk.Machine().Registration(owner).Live
	}
	usable := map[market.Account][]string{}
	for _, a := range accounts {
		if !late && slices.ContainsFunc(tenures[a].tied, arriving) {
			return nil
		}
		usable[n.Risk.MovingTogether(a)[0]] = slices.DeleteFunc(n.AccountOf(a).otherNodes(), func(id string) bool {
			return n.Succession.WhyUnfit(id, a) != ""
		})
	}
	groups := slices.Sorted(maps.Keys(usable))
	slices.SortStableFunc(groups, func(a, b market.Account) int { return len(usable[a]) - len(usable[b]) })
	moves, load := map[market.Account]*tiedMove{}, map[string]int{}
	for _, a := range groups {
		nodes := slices.Concat([]string{n.plan.Node}, usable[a])
		to := slices.MinFunc(nodes, func(x, y string) int { return load[x] - load[y] })
		load[to]++
		if to != n.plan.Node {
			moves[a] = &tiedMove{to: to}
		}
	}
	if len(moves) == 0 && len(groups) > 1 && !late {
		return nil
	}
	for _, a := range slices.Sorted(maps.Keys(moves)) {
		n.log.Warn("moving an account away from others whose owners have died with its own",
			"event", "duty", "account", a, "to", moves[a].to)
	}
	return moves
}

// poll reports whether the account is still on this node.
func (m *tiedMove) poll(n *Node, a market.Account) bool {
	if owner, _ := n.Risk.Owner(a); owner != n.plan.Node {
		return false
	}
	now := n.Now().Mono
	if m.handover == nil && now >= m.retryAt {
		m.handover = BeginHandover(n, a, m.to)
	}
	if m.handover != nil && !m.handover.Poll() {
		m.handover = nil
		m.retryAt = now + int64(250*time.Millisecond)
	}
	return true
}
