package config

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/config/registry"
	"github.com/failshut/failshut/internal/wire/fix44"
	"github.com/failshut/failshut/internal/wire/fixsession"
	"github.com/failshut/failshut/market"
)

// SessionTLS encrypts the FIX session. Set `cert` and `key` only in mode `mutual`. Without `ca`,
// the system's certificate authorities are trusted. Only a loopback address may omit the section.
type SessionTLS struct {
	TLS
	// Name expected in the venue's certificate. If omitted, it is the host of the account's `addr`.
	ServerName string `yaml:"server_name" opt:""`
}

// Enabled reports whether the session uses TLS.
func (t SessionTLS) Enabled() bool { return t.Mode != "" && t.Mode != "none" }

// Keys returns t in the form that a session loads.
func (t SessionTLS) Keys() fixsession.TLS {
	return fixsession.TLS{Mode: t.Mode, Cert: t.Cert, Key: t.Key, CA: t.CA, ServerName: t.ServerName}
}

// BrokerKeys holds the session keys that follow from a broker's rules.
type BrokerKeys struct {
	// What proves that an account's previous node can no longer trade. With `session`, a logon
	// does, because the broker allows only one session. With `operator`, a standby waits for
	// `failshut account fence`. Standbys need the key, except at a loopback address, where it defaults
	// to `session`.
	Fence string `yaml:"fence" opt:"" one:"session|operator"`

	fixsession.Keys
	fixsession.OrderKeys
}

// SequenceReset sets when a FIX session restarts both sequence numbers at 1.
type SequenceReset struct {
	// Resets sequence numbers at every logon. It requires `orders.mode: journal`.
	OnLogon bool `yaml:"on_logon" opt:""`
	// Time of a scheduled reset, as HH:MM.
	At string `yaml:"at" opt:""`
	// IANA time zone of `at`, UTC if omitted.
	Zone string `yaml:"zone" opt:""`
	// Day of a weekly reset. If omitted, the scheduled reset is daily.
	Weekday string `yaml:"weekday" opt:"" one:"monday|tuesday|wednesday|thursday|friday|saturday|sunday"`
}

func (d *decoder) checkSession(path string, v Venue, n *Node) {
	s := v.Session
	errorf := func(key, format string, args ...any) {
		d.errorf(path+key, "%s%s "+format, append([]any{path, key}, args...)...)
	}
	if v.Kind != "fix" && (s.Username != "" || s.TLS.Enabled() || s.Reset != SequenceReset{}) {
		errorf("", "sets username, tls or reset, which need a venue of kind fix")
	}
	if strings.Contains(s.Username, "\x01") {
		errorf(".username", "contains the FIX field delimiter")
	}
	if err := s.TLS.Keys().Check(); err != nil {
		errorf(".tls", "%v", err)
	}
	d.checkBrokerKeys(path, v, n)
	if _, err := time.Parse("15:04", s.Reset.At); err != nil && s.Reset.At+s.Reset.Zone+s.Reset.Weekday != "" {
		errorf(".reset", "has at: %q, want a time of day such as 17:00", s.Reset.At)
	}
	if _, err := time.LoadLocation(s.Reset.Zone); err != nil {
		errorf(".reset.zone", "is %q, want a time zone such as America/New_York", s.Reset.Zone)
	}
	if s.Reset.OnLogon && n.Orders.Mode == "horizon" {
		errorf(".reset.on_logon", "discards execution reports that orders.mode horizon (send before saving to disk) needs after a crash, want mode journal")
	}
}

// findHook sets v.Hook.
func (d *decoder) findHook(path string, v *Venue, in *registry.Registry) {
	if v.Session.Hook == (fixsession.HookKeys{}) {
		return
	}
	hook, err := in.FIXHook(v.Session.Hook.Name)
	if err != nil {
		d.errorf(path, "%s: %v", path, err)
	}
	v.Hook = hook
}

// orderEntryMessages lists the application messages that an order entry session sends.
var orderEntryMessages = []string{"D", "F", "G", "H", "AF", "AN", "q"}

func (d *decoder) checkBrokerKeys(path string, v Venue, n *Node) {
	s := v.Session
	if v.simulated() && (!s.IsZero() || s.HasOrderKeys()) {
		d.errorf(path, "%s sets sub IDs, tags, symbols, sign, hours or other dialect keys, which need a venue of kind fix", path)
	}
	errs := s.Check(fixsession.Session{
		Version: v.Dialect.Version, Username: s.Username != "", Password: s.Password.Set(), Sends: orderEntryMessages,
	})
	for _, err := range append(errs, s.CheckOrderKeys()...) {
		d.errorf(join(path, err.Key), "%s.%v", path, err)
	}
	byOrderID := func(o fixsession.Omission) bool { return slices.Contains(o.Tags, fix44.OrigClOrdID) }
	if v.Dialect.NoOrderStatus && !v.Dialect.MassStatus && slices.ContainsFunc(s.Omit, byOrderID) {
		d.errorf(path+".omit", "%s.omit lists tag 41, but without status requests an order whose acknowledgement is lost could not be cancelled", path)
	}
	var listed []market.Symbol
	for _, l := range n.Instruments {
		if l.Venue == v.Name {
			listed = append(listed, l.Symbol)
		}
	}
	if len(listed) > 1 && (s.Sets(fix44.MsgNewOrderSingle, fix44.SecurityID) || s.Sets(fix44.MsgOrderCancelReplaceRequest, fix44.SecurityID)) {
		d.errorf(path, "%s gives the orders of all %d instruments one SecurityID (48); use symbols with security_id_source", path, len(listed))
	}
	for i, m := range s.Symbols {
		if key := fmt.Sprintf("%s.symbols[%d].symbol", path, i); !slices.Contains(listed, m.Symbol) {
			d.errorf(key, "%s is %s, which venue %s does not list in instruments", key, m.Symbol, v.Name)
		}
	}
	if err := s.CheckSymbols(listed); err != nil && len(errs) == 0 && len(s.Symbols) > 0 {
		d.errorf(path+".symbols", "%s.symbols: %v", path, err)
	}
}

// expandSessionSecrets expands the file names in the username and the broker keys of s.
func (d *decoder) expandSessionSecrets(path, dir string, s *Session) {
	expand := func(key string, ref *string) {
		if name, ok := strings.CutPrefix(*ref, "file:"); ok {
			d.expandPath(join(path, key), dir, &name)
			*ref = "file:" + name
		}
	}
	expand("username", &s.Username)
	expand("hook.secret", (*string)(&s.Hook.Secret))
	expand("sign.key", (*string)(&s.Sign.Key))
	for i := range s.Tags {
		expand(fmt.Sprintf("tags[%d].secret", i), (*string)(&s.Tags[i].Secret))
	}
}
