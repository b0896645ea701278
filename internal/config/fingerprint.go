package config

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues"
)

// localRiskKeys may differ between the nodes of a cluster: they tune timing, or, for the limits,
// only seed the replicated state. A preset is compared through the controls that it derives. Every
// other key under risk is compared.
var localRiskKeys = []string{
	"risk.permission", "risk.opening", "risk.escrow", "risk.near_limit", "risk.trip", "risk.limits", "risk.preset",
}

// sharedOrderKeys are the compared keys under orders. They decide when an order or a position is in
// doubt and what that blocks, which must not change when a standby takes an account over.
var sharedOrderKeys = []string{"answer_after", "absent_needed", "absent_spacing", "block_unknown", "position_check"}

// Fingerprint returns a short hash, by key, of each setting that must be equal on all nodes of a
// cluster. Values are hashed as decoded, so formatting and explicit defaults do not matter. Nodes
// of different releases compare these hashes: the encoding must stay stable.
func (f *File) Fingerprint(known Strategies) (map[string]string, error) {
	n, out := f.Node, map[string]string{}
	addFingerprints(out, "risk", reflect.ValueOf(n.Risk))
	addFingerprints(out, "instruments", reflect.ValueOf(n.WithStatedCalendars().comparedInstruments()))
	for _, k := range fieldsOf(reflect.TypeFor[Orders]()) {
		if slices.Contains(sharedOrderKeys, k.key) {
			addFingerprints(out, join("orders", k.key), reflect.ValueOf(n.Orders).FieldByIndex(k.index))
		}
	}
	for _, v := range n.Venues {
		addFingerprints(out, fmt.Sprintf("venues[%s].rate", v.Name), reflect.ValueOf(v.comparedRate()))
		addFeeFingerprints(out, v)
		if v.Calendar != (Calendar{}) { // earlier releases lack the key
			addFingerprints(out, fmt.Sprintf("venues[%s].calendar", v.Name), reflect.ValueOf(v.Calendar))
		}
		if v.TrialBars != 0 {
			addFingerprints(out, fmt.Sprintf("venues[%s].trial_bars", v.Name), reflect.ValueOf(v.TrialBars))
		}
		for _, a := range v.Accounts {
			if a.OpeningBalances != nil {
				addFingerprints(out, fmt.Sprintf("accounts[%s].opening_balances", a.Account), reflect.ValueOf(a.OpeningBalances))
			}
			if len(a.Standby) == 0 {
				continue
			}
			if !a.Cash.IsZero() {
				addFingerprints(out, fmt.Sprintf("accounts[%s].cash", a.Account), reflect.ValueOf(fmt.Sprint(a.Cash, " ", a.CashTakeover)))
			}
			addFingerprints(out, FenceKey(a.Account), reflect.ValueOf(v.Fence().String()))
			if v.Fence() == venues.FenceDeadline {
				addFingerprints(out, DeadlineKey(a.Account), reflect.ValueOf(fmt.Sprint(venues.StampCap, v.Traits().AcceptWithin)))
			}
			// A standby at another system would reconcile against an account that lacks the real orders.
			system := fmt.Sprintf("%s production=%t", v.Kind, v.Traits().Production)
			if s := v.Session; s.IDFormat+s.SecurityIDSource+v.Hook.Name != "" { // it would not recognize the orders either
				system += fmt.Sprintf(" %q %q %q", s.IDFormat, s.SecurityIDSource, v.Hook.Name)
			}
			addFingerprints(out, fmt.Sprintf("accounts[%s].venue", a.Account), reflect.ValueOf(system))
			var strategies []string
			for _, s := range n.Strategies {
				if !slices.Contains(s.AllAccounts(), a.Account) {
					continue
				}
				text, err := f.strategyText(s, known)
				if err != nil {
					return nil, fmt.Errorf("strategy %s: %w", s.Name, err)
				}
				strategies = append(strategies, text)
			}
			// A node that never trades the account may leave its strategies out.
			if len(strategies) > 0 || a.Home == n.Node.ID || slices.Contains(a.Standby, n.Node.ID) {
				addFingerprints(out, strategiesKey(a.Account), reflect.ValueOf(strategies))
			}
		}
	}
	return out, nil
}

// MayBeCompared reports whether a change of a key, in the form of Change.Key, can change a Fingerprint.
func MayBeCompared(key string) bool {
	within := func(section string) bool { return strings.HasPrefix(key, section) }
	if name, found := strings.CutPrefix(key, "orders."); found {
		return slices.Contains(sharedOrderKeys, name)
	}
	return slices.ContainsFunc([]string{"risk", "instruments", "venues", "strategies"}, within) &&
		!slices.ContainsFunc(localRiskKeys, within)
}

func strategiesKey(a market.Account) string { return fmt.Sprintf("strategies[account=%s]", a) }

// FenceKey returns the fingerprint's key for the fence of an account that has standbys.
func FenceKey(a market.Account) string { return fmt.Sprintf("accounts[%s].fence", a) }

// DeadlineKey returns the fingerprint's key for the timing of an account's deadline fence. A node that
// does not obey that fence lacks the key.
func DeadlineKey(a market.Account) string { return fmt.Sprintf("accounts[%s].deadline", a) }

// strategyText encodes a strategy with its effective parameters. The order of its lists matters.
func (f *File) strategyText(s Strategy, known Strategies) (string, error) {
	s.Warmup = nil      // paths are local to a node
	s.KeepState = false // it only affects a start with other parameters
	s.Process = false   // nodes may differ in where they run the same code
	s.MaxMemory = 0
	s.Supervision = StrategySupervision{} // local to a node, like the section supervision
	s.Mailbox = Mailbox{}
	s.Continuity = !s.Continuity // the default must be left out, because earlier releases lack the key
	text := canonical(reflect.ValueOf(s), false)
	params := known.Params(s.Use)
	if params == nil {
		return text, nil
	}
	err := f.Params(s.Params, params)
	return text + canonical(reflect.ValueOf(params), false), err
}

// addFingerprints adds one hash for each scalar, list or map at or below path.
func addFingerprints(out map[string]string, path string, v reflect.Value) {
	switch {
	case slices.Contains(localRiskKeys, path):
	case v.Kind() == reflect.Struct && len(fieldsOf(v.Type())) > 0:
		for _, f := range fieldsOf(v.Type()) {
			addFingerprints(out, join(path, f.key), v.FieldByIndex(f.index))
		}
	default:
		out[path] = hashOfValue(v)
	}
}

func hashOfValue(v reflect.Value) string {
	sum := sha256.Sum256([]byte(canonical(v, true)))
	return hex.EncodeToString(sum[:8])
}

// canonical encodes a decoded value. Zero fields are left out, so that an optional key added by a
// later release does not change the encoding of a file that does not set it.
func canonical(v reflect.Value, sortLists bool) string {
	if !v.IsValid() || v.IsZero() {
		return ""
	}
	var parts []string
	switch v.Kind() {
	case reflect.Func, reflect.Chan:
	case reflect.Pointer, reflect.Interface:
		parts = []string{canonical(v.Elem(), sortLists)}
	case reflect.Slice, reflect.Array:
		parts = make([]string, v.Len())
		for i := range parts {
			parts[i] = canonical(v.Index(i), sortLists)
		}
		if sortLists {
			slices.Sort(parts)
		}
	case reflect.Map:
		for key, value := range v.Seq2() {
			parts = append(parts, canonical(key, sortLists)+":"+canonical(value, sortLists))
		}
		slices.Sort(parts)
	case reflect.Struct:
		parts = canonicalFields(v, sortLists)
	default:
		if v.Type() == reflect.TypeFor[Selector]() { // strategies can list hundreds of thousands
			return strconv.Quote(v.String())
		}
		return strconv.Quote(fmt.Sprint(v))
	}
	if len(parts) == 0 {
		return ""
	}
	return "(" + strings.Join(parts, ",") + ")"
}

// canonicalFields encodes the keys of a struct. A struct without keys, such as market.Notional, is
// encoded by its String method.
func canonicalFields(v reflect.Value, sortLists bool) (parts []string) {
	fields := fieldsOf(v.Type())
	if s, ok := reflect.TypeAssert[fmt.Stringer](v); ok && len(fields) == 0 {
		return []string{s.String()}
	}
	for _, f := range fields {
		if text := canonical(v.FieldByIndex(f.index), sortLists); text != "" {
			parts = append(parts, f.key+":"+text)
		}
	}
	slices.Sort(parts)
	return parts
}
