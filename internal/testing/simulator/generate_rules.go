package simulator

import (
	"math/rand/v2"
	"slices"
	"time"
)

// ruleOffset keeps a change of the rules apart from the trades and the ends of bars.
const ruleOffset = 250 * time.Millisecond

// addVenueRules gives half of the scenarios one or two of their venue's rules, and programs that meet
// them. It has its own random stream.
func addVenueRules(s *Scenario) {
	g := generator{Rand: rand.New(rand.NewPCG(s.Seed, 6<<32)), allowed: StopRules | SymbolRules | DailyLimit}
	if g.oneIn(2) {
		return
	}
	if s.Venue == Alpaca {
		g.allowed = HardToBorrow | NoFractions | DollarStocks
		if s.ShortSales && !s.shares() {
			g.allowed |= ForbiddenShorts | FractionalShorts | LongShort
		}
	}
	for range 1 + g.IntN(2) {
		rule := g.oneOf(venueRules)
		g.allowed &^= rule
		g.addVenueRule(s, rule)
	}
}

func (g *generator) addVenueRule(s *Scenario, rule Traits) {
	p := &s.Programs[0]
	switch rule {
	case DollarStocks:
		s.Level = AtDollar + Level(g.IntN(2))
		s.OrderLimit = 0 // it could not bind
	case FractionalShorts:
		s.FractionalShorts = true
		s.sellShort()
		g.enterByWeight(p)
	case LongShort:
		s.sellShort()
		g.hedge(p)
		if g.allowed.Has(ForbiddenShorts) && g.oneIn(2) {
			g.allowed &^= ForbiddenShorts
			g.addRestriction(s, ForbiddenShorts)
		}
	case ForbiddenShorts:
		s.sellShort()
		g.addRestriction(s, rule)
	case NoFractions:
		g.enterByWeight(p)
		g.addRestriction(s, rule)
	default:
		g.addRestriction(s, rule)
	}
}

// addRestriction binds the first program's first symbol, which is the short leg if it has two.
func (g *generator) addRestriction(s *Scenario, rule Traits) {
	var kinds []RestrictionKind
	for kind := range RestrictionKind(len(restrictionKinds)) {
		if kind.trait() == rule {
			kinds = append(kinds, kind)
		}
	}
	x := Restriction{Kind: kinds[g.IntN(len(kinds))], Listing: s.Programs[0].Symbols[0], Until: forever}
	if !g.oneIn(3) {
		x.From = g.between(40*time.Second, 4*time.Minute).Round(time.Second) + ruleOffset
	}
	if g.oneIn(2) {
		x.Until = max(x.From, ruleOffset) + g.between(30*time.Second, 4*time.Minute).Round(time.Second)
	}
	if x.Kind == MaxNotional { // less than one entry, or less than two
		x.MaxValue = []int64{600, 1500}[g.IntN(2)]
	}
	if x.Kind == BandBindsStops && x.From == 0 {
		s.Programs[0].leaveStopsBehind()
	}
	s.Restrictions = append(s.Restrictions, x)
}

// insideBand is the distance of a stop that a binding band admits until the price rises a little.
const insideBand = 125

// leaveStopsBehind gives p such stops, and a partial exit after each rise.
func (p *Program) leaveStopsBehind() {
	if !p.protects() {
		return
	}
	for n := range p.Rules {
		if r := &p.Rules[n]; r.StopLoss > 0 {
			r.StopLoss = insideBand
		}
	}
	p.enterOnlyWhenFlat()
	p.Rules = slices.DeleteFunc(p.Rules, func(r Rule) bool { return r.Do == TrimTarget })
	p.Rules = append(p.Rules, Rule{On: OnTrade, If: []Condition{PriceRose, HoldingMost}, Do: TrimTarget})
}

// sellShort turns the first program short.
func (s *Scenario) sellShort() {
	if p := &s.Programs[0]; p.Direction == Long {
		p.turnShort()
	}
	s.NoShorting = false
	if s.OrderLimit > 0 {
		s.OrderLimit = tightShortOrderLimit
	}
}

// enterByWeight replaces the program's entry. It keeps the plain stops and the exits by target.
func (g *generator) enterByWeight(p *Program) {
	entry := p.Rules[0]
	if entry.Do != EnterRebalance {
		entry = Rule{On: entry.On, Period: entry.Period, If: entry.If, Do: EnterWeight}
	}
	p.Rules = slices.DeleteFunc(p.Rules, func(r Rule) bool { return !r.Do.isAboutStops() && !r.Do.isExitTarget() })
	p.Rules = slices.Insert(p.Rules, 0, entry)
	if p.find(ExitTarget) == nil {
		exit := g.timer()
		exit.Do = ExitTarget
		p.Rules = append(p.Rules, exit)
	}
	if p.find(PlaceStop) != nil {
		p.enterOnlyWhenFlat()
	}
}

// hedge makes the first program a long-short portfolio. It does not enter on bars, because a late
// bar has a price for only one of the legs.
func (g *generator) hedge(p *Program) {
	g.enterByWeight(p)
	p.Symbols = []int{0, 1}
	p.Hedged = true
	entry := &p.Rules[0]
	entry.Do = EnterRebalance
	if entry.On == OnBar {
		*entry = g.timer()
		entry.Do = EnterRebalance
		p.enterOnlyWhenFlat()
	}
}
