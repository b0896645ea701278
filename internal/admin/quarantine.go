package admin

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/control"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/market"
)

// PoisonResponse is what was set aside because incarnations of an actor had ended of it.
type PoisonResponse struct {
	Schema string      `json:"schema"`
	Items  []poisonRow `json:"items"`
}

type poisonRow struct {
	ID       string         `json:"id"`
	Kind     string         `json:"kind"`
	State    string         `json:"state"` // aside, or released and not dealt with yet
	Path     string         `json:"path"`  // of the actor, in the tree
	Strategy string         `json:"strategy"`
	Account  market.Account `json:"account"`
	At       string         `json:"at"`
	What     string         `json:"what"`
	Order    string         `json:"order"` // of an event
	Exec     string         `json:"exec"`  // of a fill, a bust, a correction
	Shuts    bool           `json:"shuts"` // its account is CLOSED until it is dealt with
}

// Poison lists it, by strategy and age.
func (f *Service) Poison() any {
	out := PoisonResponse{Schema: "failshut.poison/1", Items: []poisonRow{}}
	parked := f.n.System().Quarantine()
	for i := range f.n.Plan().Strategies {
		s := &f.n.Plan().Strategies[i]
		to := node.StrategyActor(s.Name)
		for _, x := range f.n.Quarantined(s.Name) {
			state := "aside"
			if x.Released {
				state = "released"
			}
			out.Items = append(out.Items, poisonRow{
				ID: poisonID(node.KindEvent, x.ID), Kind: node.KindEvent, State: state, Path: string(to), Strategy: s.Name, Account: s.Account, At: x.Since.String(),
				What: x.Event.Kind.String(), Order: string(x.Event.Order), Exec: x.Event.Exec, Shuts: x.Event.Exec != "",
			})
		}
		for _, p := range parked {
			if p.Name != to {
				continue
			}
			out.Items = append(out.Items, poisonRow{
				ID: poisonID(node.KindMessage, p.ID), Kind: node.KindMessage, State: "aside", Path: string(to), Strategy: s.Name, Account: s.Account,
				At: market.StampOf(f.n.System().TimeOf(p.At)).String(), What: fmt.Sprintf("market data %016x", p.Fingerprint),
			})
		}
	}
	return out
}

// PoisonEnded says what became of it.
type PoisonEnded struct {
	Schema string `json:"schema"`
	ID     string `json:"id"`
	State  string `json:"state"`
}

// Release tells an event to its strategy after all: to the incarnation that is up, else to the next. What it shuts stays shut until
// one has dealt with it, and then until a reset.
func (f *Service) Release(r control.PoisonRequest) (any, error) {
	kind, id, err := parsePoison(r.ID)
	if err != nil {
		return nil, err
	}
	if kind == node.KindMessage {
		if !f.parked(id) {
			return nil, noPoison(r.ID)
		}
		return nil, control.Precondition("precondition", "%s is market data, which is not told late: discard it", r.ID)
	}
	if f.n.ReleaseEvent(id, "id", r.ID, "by", by(r.Who, r.By), "reason", r.Reason) {
		return PoisonEnded{"failshut.poison.ended/1", r.ID, "released"}, nil
	}
	return nil, noPoison(r.ID)
}

// Discard forgets what no position lacks: market data, and events that are no executions.
func (f *Service) Discard(r control.PoisonRequest) (any, error) {
	kind, id, err := parsePoison(r.ID)
	if err != nil {
		return nil, err
	}
	if err := f.discard(kind, id, r.ID); err != nil {
		return nil, err
	}
	f.n.Log().Warn("what was set aside is discarded", "event", "discard", "id", r.ID, "by", by(r.Who, r.By), "reason", r.Reason)
	return PoisonEnded{"failshut.poison.ended/1", r.ID, "discarded"}, nil
}

func (f *Service) discard(kind string, id uint64, text string) error {
	if kind == node.KindMessage {
		if f.n.System().Discard(id) != nil {
			return noPoison(text)
		}
		return nil
	}
	switch found, discarded := f.n.DiscardEvent(id); {
	case discarded:
		return nil
	case found:
		return control.Precondition("precondition", "%s is of an execution, which is evidence: it can be released, and leaves when a strategy has dealt with it", text)
	}
	return noPoison(text)
}

func (f *Service) parked(id uint64) bool {
	return slices.ContainsFunc(f.n.System().Quarantine(), func(p actors.Parked) bool { return p.ID == id })
}

func poisonID(kind string, id uint64) string { return kind + "-" + strconv.FormatUint(id, 10) }

func parsePoison(text string) (kind string, id uint64, err error) {
	kind, digits, _ := strings.Cut(text, "-")
	id, failed := strconv.ParseUint(digits, 10, 64)
	if failed != nil || kind != node.KindEvent && kind != node.KindMessage || poisonID(kind, id) != text {
		return "", 0, &control.Problem{
			Status: http.StatusBadRequest, Code: "usage", Exit: 2,
			Message: fmt.Sprintf("id is %.64q, want one of /api/v1/poison: event- or message- and a number", text),
		}
	}
	return kind, id, nil
}

func noPoison(id string) error {
	return &control.Problem{
		Status: http.StatusNotFound, Code: "usage", Exit: 2, Message: fmt.Sprintf("nothing is set aside under %q, want an id of /api/v1/poison", id),
	}
}
