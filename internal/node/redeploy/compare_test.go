package redeploy

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/node/snapshots"
	"github.com/failshut/failshut/internal/util/holdings"
	"github.com/failshut/failshut/internal/util/venueaccount"
	"github.com/failshut/failshut/market"
)

var (
	acme = market.MustListed("SIM", "ACME")
	bolt = market.MustListed("SIM", "BOLT")
)

// fileWith returns a deployment whose strategies have a name and the initials of their symbols, as
// in "s:AB".
func fileWith(strategies ...string) Deployment {
	m := &Manifest{}
	for _, text := range strategies {
		name, symbols, _ := strings.Cut(text, ":")
		s := Strategy{Name: name, Accounts: []market.Account{"A1"}}
		for _, i := range []market.Instrument{acme, bolt} {
			if !strings.Contains(symbols, string(i.Symbol()[:1])) {
				continue
			}
			s.Instruments = append(s.Instruments, i)
			if _, listed := m.contract(i); !listed {
				m.Contracts = append(m.Contracts, market.Contract{Instrument: i, Lot: market.Unit, MinQty: market.Unit})
			}
		}
		m.Strategies = append(m.Strategies, s)
	}
	return Deployment{Accounts: map[market.Account]*Manifest{"A1": m}}
}

// account is a journal in which the strategy s has a position in ACME.
type account struct {
	t        *testing.T
	manifest []byte
	position holdings.Position
}

// start compares the plan of a start, and stores the manifest that it journals.
func (a *account) start(d Deployment, wantRows, wantRisk string) {
	a.t.Helper()
	k := NewKeeper(KeeperConfig{Deployment: d})
	k.Queue.Holdings(holdings.Account{Account: "A1", Strategies: []holdings.Strategy{
		{Name: owner, Entries: map[string][]byte{manifestKey: a.manifest}},
		{Name: "s", Positions: []holdings.Position{a.position}},
	}})
	if b := k.Queue.Head(); b != nil {
		a.manifest = b.Changes[0].Value
	}
	var rows []string
	for _, r := range k.Plan().Rows() {
		rows = append(rows, fmt.Sprint(r.Strategy, " ", r.Change, ": ", r.Trading))
	}
	got, risks := strings.Join(rows, "; "), strings.Join(k.Plan().Risks(), "\n")
	if got != wantRows || !strings.Contains(risks, wantRisk) || (risks == "") != (wantRisk == "") {
		a.t.Fatalf("got %q with the risks %q, want %q and %q", got, risks, wantRows, wantRisk)
	}
}

func holding(t *testing.T) *account {
	bracket := holdings.Position{Instrument: acme, Qty: 10 * market.Unit, Stops: 10 * market.Unit, Orders: 1}
	return &account{t: t, position: bracket}
}

func TestRemovedStrategyBlocksOnlyNewNamesUntilItIsFlat(t *testing.T) {
	a, renamed := holding(t), fileWith("old:A", "v2:AB")
	const restricted = "old continued: unrestricted; v2 %s: no entries in ACME; s removed: exits only"
	a.start(fileWith("s:AB", "old:A"), "s continued: unrestricted; old added: unrestricted", "")
	a.start(renamed, fmt.Sprintf(restricted, "added"), "set `renamed_from: s`")
	a.start(renamed, fmt.Sprintf(restricted, "continued"), "")
	a.position = holdings.Position{Instrument: acme, Qty: market.Unit / 100} // what fees have left
	a.start(renamed, "old continued: unrestricted; v2 continued: unrestricted; s removed: ends", "")
	a.start(renamed, "old continued: unrestricted; v2 continued: unrestricted", "")
}

func TestDroppedInstrumentKeepsItsContractWhileHeld(t *testing.T) {
	a := holding(t)
	a.start(fileWith("s:AB"), "s continued: unrestricted", "")
	a.start(fileWith("s:B"), "s continued: no entries in ACME", "no longer lists ACME")
	a.start(fileWith("s:B"), "s continued: no entries in ACME", "")
	if !strings.Contains(string(a.manifest), `{"instrument":"ACME@SIM"`) {
		t.Errorf("the manifest lacks the contract: %s", a.manifest)
	}
	a.position = holdings.Position{Instrument: acme}
	a.start(fileWith("s:B"), "s continued: unrestricted", "")
	if strings.Contains(string(a.manifest), "ACME") {
		t.Errorf("the manifest keeps a flat instrument: %s", a.manifest)
	}
}

func TestStartWithoutManifestAddsNoRestriction(t *testing.T) {
	a := holding(t)
	a.start(fileWith("v2:A"), "v2 added: unrestricted; s unmanaged: ends", "nothing would manage the position")
	a.start(fileWith("v2:A"), "v2 continued: unrestricted; s unmanaged: ends", "")
}

func TestAccountThatLeavesTheFileIsARisk(t *testing.T) {
	held := []Held{{Account: "A1", Manifest: fileWith("s:A").Accounts["A1"], Strategies: []holdings.Strategy{
		{Name: "s", Positions: []holdings.Position{holding(t).position}},
	}}}
	risks := Compare(held, Deployment{}).Risks()
	if len(risks) != 1 || !strings.Contains(risks[0], "10 ACME in account A1") {
		t.Errorf("got the risks %q, want the position", risks)
	}
	if p := Compare(held, Deployment{Elsewhere: map[market.Account]bool{"A1": true}}); len(p.Strategies) > 0 {
		t.Errorf("got %+v for an account of other nodes, want nothing", p)
	}
}

func TestOtherVenueAccountBlocksAllStrategies(t *testing.T) {
	paper := venueaccount.Identity{Kind: "alpaca", Environment: venueaccount.Test}
	held := HeldIn(holdings.Account{Account: "A1", VenueAccount: paper.Encode()})
	d := fileWith("s:A", "t:B")
	d.Venues = map[market.Account]venueaccount.Identity{"A1": {Kind: "alpaca", Environment: venueaccount.Live}}
	p := Compare([]Held{held}, d)
	_, names := RisksRecord("n1", "A1", p)
	if len(p.Risks()) != 1 || p.Rows()[1].Trading != "blocked" || names != "s\nt" {
		t.Errorf("got %+v with the risks %q, want both strategies blocked for one reason", p.Rows(), p.Risks())
	}
}

func TestAccountWithoutCopiesMustNotLoseTheFirst(t *testing.T) {
	const warning = "not every standby has run this release"
	before := fileWith("s:A").Accounts["A1"]
	before.Strategies[0].Accounts = []market.Account{"A0", "A1"}
	held := Held{Account: "A1", Manifest: before}
	held.Strategies = []holdings.Strategy{{Name: "s", Positions: []holdings.Position{{Instrument: acme, Orders: 1}}}}
	warns := func(d Deployment) bool {
		return strings.Contains(strings.Join(Compare([]Held{held}, d).Risks(), ""), warning)
	}
	if !warns(fileWith("s:A")) || warns(Deployment{Accounts: map[market.Account]*Manifest{"A1": before}}) {
		t.Error("want a warning only for the file without A0")
	}
	held.Strategies[0].Entries = map[string][]byte{snapshots.ElsewhereKey: []byte("A0")}
	if warns(fileWith("s:A")) {
		t.Error("the warning outlasts its cause")
	}
}

func TestPlanWarnsIfTheStateStaysInAnAccountWithAPosition(t *testing.T) {
	before := fileWith("s:A").Accounts["A1"]
	before.Strategies[0].Accounts = []market.Account{"A0", "A1"}
	holds := holdings.Strategy{Name: "s", Positions: []holdings.Position{{Instrument: acme, Orders: 1}}}
	flat := holdings.Strategy{Name: "s", Entries: map[string][]byte{snapshots.ElsewhereKey: []byte("A0")}}
	d := fileWith("s:A")
	d.Accounts["A0"] = &Manifest{}
	d.Identities = map[string]snapshots.Identity{"s": {}}
	risks := Compare([]Held{
		{Account: "A0", Manifest: before, Strategies: []holdings.Strategy{holds}},
		{Account: "A1", Manifest: before, Strategies: []holdings.Strategy{flat}},
	}, d).Risks()
	if len(risks) != 2 || !strings.Contains(risks[0], "keep that account in its entry") ||
		!strings.Contains(risks[1], "could repeat trades") || !strings.Contains(risks[1], "put that account last") {
		t.Errorf("the risks are %q, want the removal and the loss of the state, each with its remedy", risks)
	}
}

func FuzzManifest(f *testing.F) {
	text, _ := json.Marshal(fileWith("s:AB", "t:B").Accounts["A1"])
	f.Add(text)
	f.Add([]byte(`{"strategies":[{"name":"s","removed":true}]}`))
	f.Fuzz(func(t *testing.T, manifest []byte) {
		k := NewKeeper(KeeperConfig{Deployment: fileWith("t:A")})
		k.Queue.Holdings(holdings.Account{Account: "A1", Strategies: []holdings.Strategy{
			{Name: owner, Entries: map[string][]byte{manifestKey: manifest}},
			{Name: "s", Positions: []holdings.Position{holding(t).position}},
		}})
		if rows := k.Plan().Rows(); len(rows) < 2 {
			t.Errorf("got %+v, want the strategy of the file and the one with a position", rows)
		}
	})
}

func TestFlatStrategyIsLosingAnInstrumentUntilItsAccountHasTheNewFile(t *testing.T) {
	for manifest, want := range map[string]string{"s:AB": "[BOLT@SIM]", "s:A": "[]"} {
		p := Compare([]Held{{Account: "A1", Manifest: fileWith(manifest).Accounts["A1"]}}, fileWith("s:A"))
		if got := fmt.Sprint(p.Strategies[0].Losing); got != want {
			t.Errorf("after %s, it is losing %s, want %s", manifest, got, want)
		}
	}
}

func TestNewAccountWaitsOnceTheRaftLogArrives(t *testing.T) {
	others := Others{Stale: true}
	k := NewKeeper(KeeperConfig{Deployment: fileWith("u:A"), Others: func() Others { return others }})
	k.Queue.Holdings(holdings.Account{Account: "A1"})
	if !k.Unverified() {
		t.Fatal("the account asks for no second comparison")
	}
	others = Others{LeftBehind: []market.Instrument{acme}}
	manifest := holdings.Strategy{Name: owner, Entries: map[string][]byte{manifestKey: k.Queue.Head().Changes[0].Value}}
	k.Queue.Holdings(holdings.Account{Account: "A1", Strategies: []holdings.Strategy{manifest}})
	if got := k.Plan().Rows()[0].Trading; got != "no entries in ACME" || k.Unverified() {
		t.Errorf("got %q, unverified: %t; want the wait", got, k.Unverified())
	}
}

func TestUsageThatDoesNotFitIsUnknownOnlyToAnotherFile(t *testing.T) {
	owners := Deployment{assigned: map[market.Account]assignment{"A1": {"s": {acme, bolt}}}}
	record := owners.UsageRecord("A1", nil, 40)
	var same, other Others
	same.AddUsage(owners, "A1", record)
	other.AddUsage(Deployment{}, "A1", record)
	if same.Unknown || !other.Unknown {
		t.Errorf("%s gives %+v with the owner's file, and %+v with another", record, same, other)
	}
}

func TestWaitOutlastsACrashBeforeTheFirstManifest(t *testing.T) {
	k := NewKeeper(KeeperConfig{Deployment: fileWith("u:A"), Others: func() Others { return Others{LeftBehind: []market.Instrument{acme}} }})
	k.Queue.Holdings(holdings.Account{Account: "A1", Strategies: []holdings.Strategy{{Name: "u"}}})
	if got := k.Plan().Rows()[0].Trading; got != "no entries in ACME" {
		t.Errorf("got %q, want the wait", got)
	}
}

func TestPlanCannotJudgeAnAccountThatReportsNothing(t *testing.T) {
	d := Deployment{Elsewhere: map[market.Account]bool{"A2": true}}
	silent, added := Holdings{Usage: map[market.Account]string{"A2": ""}}, Holdings{Usage: map[market.Account]string{}}
	if !d.OthersOf(silent).Unknown || d.OthersOf(added).Unknown {
		t.Errorf("got %+v for an owner with an older release, and %+v for a new account", d.OthersOf(silent), d.OthersOf(added))
	}
}

// A release before 0.5.0 records no manifest, so each instrument of a flat strategy looks like a gain.
func TestOnlyANewAccountWaitsForAnOwnerThatRunsARelease(t *testing.T) {
	for name, c := range map[string]struct{ traded, takenOver, waits bool }{
		"new":                       {waits: true},
		"flat after trading":        {traded: true},
		"taken over without a copy": {takenOver: true},
	} {
		k := NewKeeper(KeeperConfig{
			Deployment: fileWith("u:A"),
			Others:     func() Others { return Others{Stale: true, Silent: true} },
			TakenOver:  func() bool { return c.takenOver },
		})
		k.Queue.Holdings(holdings.Account{Account: "A1", HasTraded: c.traded})
		if blocked := k.Plan().Strategies[0].Blocked; (len(blocked) > 0) != c.waits {
			t.Errorf("%s: the strategy waits in %v, want a wait: %t", name, blocked, c.waits)
		}
	}
}
