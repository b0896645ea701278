package simulator

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// Account is what the account's owner has in it at the first start. The zero value is a clean account.
type Account struct {
	Others bool  // holdings, orders and fills in other instruments, as the mock draws them
	Coins  int64 // the owner's units of each coin that a program trades

	OmitsBalances bool // the file has no opening_balances, so the node records them at its first logon
	OmitsTerms    bool // the file lacks terms of the instruments, so each start asks the venue for them
}

const (
	ownerCoins = 25 // more than any position, so a withdrawal of all leaves less than the opening balance
	fewCoins   = 4  // less than an entry
	someCash   = 50 // moves a weight by much less than weightTolerance

	longestTransfer = 4 * time.Minute
)

func (a Account) isUsed() bool { return a != Account{} }

// features returns the names of the parts that the account has.
func (a Account) features() (names []string) {
	for i, has := range []bool{a.Others, a.Coins > 0, a.OmitsBalances, a.OmitsTerms} {
		if has {
			names = append(names, accountFeatures[i])
		}
	}
	return names
}

var accountFeatures = []string{"other holdings and orders", "owner's coins", "recorded opening balances", "terms from the venue"}

// String describes a used account in one line.
func (a Account) String() string {
	return strings.Replace(strings.Join(a.features(), ", "), "owner's coins", fmt.Sprintf("owner's coins (%d)", a.Coins), 1)
}

// smaller returns the accounts that lack one thing. The coins stay, because a transfer needs them.
func (a Account) smaller() (all []Account) {
	if c := a; a.Others {
		c.Others = false
		all = append(all, c)
	}
	if c := a; a.OmitsBalances {
		c.OmitsBalances = false
		all = append(all, c)
	}
	if c := a; a.OmitsTerms {
		c.OmitsTerms = false
		all = append(all, c)
	}
	return all
}

// addUsedAccount gives two scenarios in three a used account, and most of those one of its incidents. It
// has its own random stream.
func addUsedAccount(s *Scenario) {
	g := generator{Rand: rand.New(rand.NewPCG(s.Seed, 10<<32))}
	if g.oneIn(3) {
		return
	}
	s.Account.Others = true
	if s.Venue == Binance && !s.deploys("opening_balances") {
		s.Account.Coins = ownerCoins
		s.Account.OmitsBalances = !s.clustered() && g.oneIn(2)
	}
	// The plans of a redeploy would need the terms too. Alpaca gives none to a refused key, which ends a start.
	s.Account.OmitsTerms = !s.has(redeploys) && (s.Venue == Binance || !s.has(RefusedKey)) && !g.oneIn(4)
	if g.oneIn(4) {
		s.Faults = append(s.Faults, g.incident(CashTransfer, g.between(s.incidentTimes())))
		s.Faults[len(s.Faults)-1].Severe = g.oneIn(2)
	}
	if g.oneIn(3) {
		s.Faults = append(s.Faults, g.incident(OwnerTrades, g.between(s.incidentTimes())))
	}
	switch choice := g.IntN(6); {
	case choice < 5 && s.mayTransferCoins():
		g.addTransfer(s)
	case choice < 2:
		g.addReadOnlyKey(s)
	case choice < 4 || s.Account.OmitsTerms:
		g.addMaintenance(s)
	}
}

// deploys reports whether an edit of the scenario's deploy sets a key.
func (s Scenario) deploys(key string) bool {
	return slices.ContainsFunc(s.edits(), func(e edit) bool { return strings.Contains(e.set, key) })
}

// mayOpenLate reports whether the account's first opening may follow the deploy. With first_open, it would
// rightly wait for an operator.
func (s Scenario) mayOpenLate() bool { return !s.deploys("first_open") }

// mayTransferCoins reports whether the scripted operator can restart every member, and nothing else does.
func (s Scenario) mayTransferCoins() bool {
	return s.Account.Coins > 0 && !s.has(redeploys) && s.mayRestart()
}

// mayRestart reports whether a further member may go down. Otherwise one stays down for a long time.
func (s Scenario) mayRestart() bool {
	return !slices.ContainsFunc(s.Faults, func(f Fault) bool { return f.Incident == Takeover || f.Kind == Failovers && f.Severe })
}

// coinsMovedBy returns the change of the owner's balance by a withdrawal or a deposit.
func (s Scenario) coinsMovedBy(f Fault) int64 {
	units := min(fewCoins, s.Account.Coins)
	if f.Severe {
		units = s.Account.Coins
	}
	if f.Incident == Withdrawal {
		return -units
	}
	return units
}

// cashMovedBy returns the change of the cash by a transfer.
func cashMovedBy(f Fault) int64 {
	if f.Severe {
		return -someCash
	}
	return someCash
}

func (g *generator) addTransfer(s *Scenario) {
	f := g.incident([]Incident{Withdrawal, Withdrawal, Deposit}[g.IntN(3)], g.between(s.incidentTimes()))
	f.Lasts = g.between(time.Minute, longestTransfer)
	f.Severe = !g.oneIn(3)
	s.Faults = append(s.Faults, f)
}

func (g *generator) addReadOnlyKey(s *Scenario) {
	f := g.incident(ReadOnlyKey, g.between(s.incidentTimes()))
	f.Lasts = g.between(20*time.Second, longestIncident)
	f.Severe = g.oneIn(2)
	if g.oneIn(4) && s.mayOpenLate() { // as a new key is
		f.At = 0
		f.Aim = AtTime
	}
	s.Faults = append(s.Faults, f)
}

// addMaintenance puts most of them around a start. The first start needs the terms in the file, because
// no member has saved any.
func (g *generator) addMaintenance(s *Scenario) {
	f := g.incident(Maintenance, g.between(s.incidentTimes()))
	f.Lasts = g.between(20*time.Second, longestIncident)
	f.Severe = g.oneIn(2)
	switch choice := g.IntN(4); {
	case choice == 0 && !s.Account.OmitsTerms && s.mayOpenLate():
		f.At = 0
		f.Aim = AtTime
	case choice < 3 && s.mayRestart():
		f.Aim = AtTime
		kill := Fault{Kind: Kills, Lasts: g.between(time.Second, 20*time.Second)}
		kill.At = f.At + g.between(time.Second, f.Lasts/2) - kill.Lasts
		s.Faults = append(s.Faults, kill)
	}
	s.Faults = append(s.Faults, f)
}
