// Package fixsession holds what FIX order entry and market data sessions share: the config keys
// that adapt a session to a broker, and a small client for sessions that need no recovery.
package fixsession

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/wire/fix44"
	"github.com/failshut/failshut/internal/wire/fixdialect"
	"github.com/failshut/failshut/market"
)

// Keys adapts a FIX session to a broker's rules.
type Keys struct {
	// SenderSubID (50) of every message, or `none`. Order entry sends the node's ID if it is omitted.
	SenderSub string `yaml:"sender_sub" opt:""`
	// TargetSubID (57) of every message.
	TargetSub string `yaml:"target_sub" opt:""`
	// Fields to add to outgoing messages. A tag is rejected where the session writes it itself.
	Tags []Tag `yaml:"tags" opt:""`
	// Repeating groups to add to outgoing messages.
	Groups []Group `yaml:"groups" opt:""`
	// Symbols that the broker spells differently.
	Symbols []Symbol `yaml:"symbols" opt:""`
	// SecurityIDSource (22), such as `8`. If set, SecurityID (48) takes the place of Symbol (55).
	SecurityIDSource string `yaml:"security_id_source" opt:""`

	Sign  Signature `yaml:"sign" opt:""`
	Hours Hours     `yaml:"hours" opt:""`
}

// Tag is a field with a fixed value.
type Tag struct {
	// MsgType values of the messages that get the field, such as `D`. If omitted, all get it.
	Messages []string `yaml:"messages" opt:"" one:"0|1|2|3|4|5|A|D|F|G|H|AF|AN|q|V"`
	// Tag number. The length field of a data field such as RawData (96) is added automatically.
	Tag int `yaml:"tag" min:"1"`
	// The field's value.
	Value string `yaml:"value" opt:""`
	// A secret value, as `file:PATH` or `env:NAME`, in place of `value`.
	Secret Secret `yaml:"secret" opt:""`
}

// Symbol gives the broker's name for an instrument.
type Symbol struct {
	// The instrument's symbol in this file.
	Symbol market.Symbol `yaml:"symbol"`
	// Symbol (55) at the broker, or SecurityID (48) with `security_id_source`.
	Broker string `yaml:"broker"`
}

// Signature adds a signature of some of its fields to each Logon.
type Signature struct {
	// Signature algorithm.
	Method string `yaml:"method" one:"hmac-sha256|hmac-sha384|hmac-sha512|ed25519"`
	// The key, as `file:PATH` or `env:NAME`. An Ed25519 key is in PKCS #8 PEM format.
	Key Secret `yaml:"key"`
	// How an HMAC key is written, `text` if omitted.
	KeyEncoding string `yaml:"key_encoding" opt:"" one:"text|base64|hex"`
	// Tags whose values are signed, in order.
	Fields []int `yaml:"fields" min:"1"`
	// Text between the signed values, `soh` if omitted.
	Separator string `yaml:"separator" opt:"" one:"soh|none"`
	// How the signature is written, `base64` if omitted.
	Encoding string `yaml:"encoding" opt:"" one:"base64|base64url|hex"`
	// Tag that carries the signature, RawData (96) if omitted.
	Tag int `yaml:"tag" opt:"" min:"1"`
}

// Hours limits when the session is logged on. If omitted, it is from 30 minutes before the open of
// the instruments' `calendar` until 30 minutes after the close, or always if one has none.
type Hours struct {
	// Time of the logon, as HH:MM.
	Start string `yaml:"start"`
	// Time of the logout, as HH:MM. Unless it is later than `start`, it falls on the next day.
	End string `yaml:"end"`
	// Days on which a session starts. If omitted, one starts every day.
	Days []string `yaml:"days" opt:"" one:"monday|tuesday|wednesday|thursday|friday|saturday|sunday"`
	// IANA time zone of `start` and `end`, UTC if omitted.
	Zone string `yaml:"zone" opt:""`
}

// NoSubID is the value of Keys.SenderSub that omits SenderSubID.
const NoSubID = "none"

// KeyError is an invalid value at Key, which is relative to the section that holds the keys.
type KeyError struct {
	Key string
	Err error
}

// Error returns the key and the cause.
func (e KeyError) Error() string { return e.Key + ": " + e.Err.Error() }

// Unwrap returns the cause.
func (e KeyError) Unwrap() error { return e.Err }

type keyErrors []KeyError

func (e *keyErrors) add(key string, err error) {
	if err != nil {
		*e = append(*e, KeyError{key, err})
	}
}

// Session describes the rest of a session's configuration to [Keys.Check].
type Session struct {
	Version            string
	Username, Password bool     // the Logon has the field
	Sends              []string // its application message types
}

func (s Session) checkSends(msgType string) error {
	if !fix44.IsAdmin(msgType) && !slices.Contains(s.Sends, msgType) {
		return fmt.Errorf("this session sends no message of type %s", msgType)
	}
	return nil
}

// Check returns every problem of k in session s. It reads no secret.
func (k Keys) Check(s Session) []KeyError {
	var errs keyErrors
	errs.add("sender_sub", CheckText(k.SenderSub))
	errs.add("target_sub", CheckText(k.TargetSub))
	for i, t := range k.Tags {
		errs.add(fmt.Sprintf("tags[%d]", i), t.check(s, k.Tags[:i]))
	}
	_, err := k.symbolMap()
	errs.add("symbols", err)
	if k.Sign.set() {
		errs.add("sign", k.Sign.check(s, k.logonTags(s)))
	}
	_, err = k.Hours.schedule()
	errs.add("hours", err)
	return append(errs, k.checkDialect(s)...)
}

// IsZero reports whether no key is set.
func (k Keys) IsZero() bool {
	return k.SenderSub+k.TargetSub+k.SecurityIDSource+k.Hours.Start == "" && len(k.Tags)+len(k.Groups)+len(k.Symbols) == 0 && !k.Sign.set()
}

// CheckText returns an error unless the optional text can be the value of a field.
func CheckText(text string) error {
	if text != "" && !fix44.Printable(text) {
		return errors.New("contains a control character")
	}
	return nil
}

func (t Tag) in(msgType string) bool {
	return len(t.Messages) == 0 || slices.Contains(t.Messages, msgType)
}

func (t Tag) check(s Session, earlier []Tag) error {
	if (t.Value == "") == (t.Secret == "") {
		return errors.New("want either value or secret")
	}
	for _, m := range t.Messages {
		if err := s.checkSends(m); err != nil {
			return err
		}
	}
	for _, e := range earlier {
		if e.Tag == t.Tag && (len(t.Messages) == 0 || slices.ContainsFunc(t.Messages, e.in)) {
			return fmt.Errorf("tag %d is set twice in one message; use groups for a repeating group", t.Tag)
		}
	}
	if err := t.Secret.Check(); err != nil {
		return fmt.Errorf("secret: %w", err)
	}
	for _, m := range t.msgTypes() {
		if err := fix44.CheckCustom(s.Version, m, t.Tag, t.Value+string(t.Secret)); err != nil {
			return err
		}
	}
	return nil
}

// msgTypes returns the keys of t in Settings.Tags.
func (t Tag) msgTypes() []string {
	if len(t.Messages) == 0 {
		return []string{""}
	}
	return t.Messages
}

// logonTags returns the tags that every Logon has before it is signed.
func (k Keys) logonTags(s Session) []int {
	tags := []int{
		fix44.BeginString, fix44.MsgType, fix44.MsgSeqNum, fix44.SenderCompID, fix44.TargetCompID, fix44.SendingTime,
		fix44.EncryptMethod, fix44.HeartBtInt,
	}
	for tag, set := range map[int]bool{
		fix44.Username: s.Username, fix44.Password: s.Password, fix44.DefaultApplVerID: s.Version == fix44.FIXT,
		fix44.SenderSubID: k.SenderSub != "" && k.SenderSub != NoSubID, fix44.TargetSubID: k.TargetSub != "",
	} {
		if set {
			tags = append(tags, tag)
		}
	}
	for _, t := range k.Tags {
		if t.in(fix44.MsgLogon) {
			tags = append(tags, t.Tag)
		}
	}
	return tags
}

func (k Keys) symbolMap() (map[market.Symbol]string, error) {
	names := map[market.Symbol]string{}
	for _, s := range k.Symbols {
		if _, twice := names[s.Symbol]; twice || !s.Symbol.Valid() {
			return nil, fmt.Errorf("symbol %q is invalid or listed twice", s.Symbol)
		}
		names[s.Symbol] = s.Broker
	}
	_, err := fix44.NewSymbols(names)
	return names, err
}

// CheckSymbols returns an error if two of the given symbols would have one name at the broker.
func (k Keys) CheckSymbols(symbols []market.Symbol) error {
	names, err := k.symbolMap()
	if err != nil {
		return err
	}
	for _, s := range symbols {
		if names[s] == "" {
			names[s] = string(s)
		}
	}
	_, err = fix44.NewSymbols(names)
	return err
}

// Settings is a session's configuration with its files and secrets read. Do not print it.
type Settings struct {
	Version, Addr, Sender, Target string
	SenderSub, TargetSub          string
	Username, Password            string
	Heartbeat                     time.Duration
	Timeout                       time.Duration // of the connection, the logon and each write
	TLS                           *tls.Config   // nil means plain TCP

	// These have the meaning of the fields of the same names in the Config of package orders/fix.
	Tags    map[string]map[int]string
	Sign    func(logon map[int]string) map[int]string
	Secrets fix44.Secrets
	Symbols map[market.Symbol]string
	InHours func(wall int64) bool
	Dialect fixdialect.Rules
}

// Load reads the secrets of checked keys and sets their fields of s. Files are relative to dir.
// username is either the name itself or a reference to a secret.
func (k Keys) Load(s *Settings, username, dir string) (err error) {
	if k.SenderSub == NoSubID {
		s.SenderSub = ""
	} else if k.SenderSub != "" {
		s.SenderSub = k.SenderSub
	}
	s.TargetSub, s.Username, s.Tags = k.TargetSub, username, map[string]map[int]string{}
	if ref := Secret(username); ref != "" && ref.Check() == nil {
		if s.Username, err = ref.ReadLine(dir); err != nil {
			return KeyError{"username", err}
		}
		s.Secrets = append(s.Secrets, s.Username)
	}
	s.Secrets = append(s.Secrets, s.Password)
	k.loadDialect(&s.Dialect)
	for i, t := range k.Tags {
		if err := t.load(s, dir); err != nil {
			return KeyError{fmt.Sprintf("tags[%d].secret", i), err}
		}
	}
	if k.Sign.set() {
		if s.Sign, err = k.Sign.signer(dir); err != nil {
			return KeyError{"sign.key", err}
		}
	}
	if s.Symbols, err = k.symbolMap(); err != nil {
		return KeyError{"symbols", err}
	}
	if s.InHours, err = k.Hours.schedule(); err != nil {
		return KeyError{"hours", err}
	}
	return nil
}

func (t Tag) load(s *Settings, dir string) (err error) {
	if t.Secret != "" {
		if t.Value, err = t.Secret.ReadLine(dir); err != nil {
			return err
		}
		s.Secrets = append(s.Secrets, t.Value)
	}
	for _, m := range t.msgTypes() {
		if s.Tags[m] == nil {
			s.Tags[m] = map[int]string{}
		}
		s.Tags[m][t.Tag] = t.Value
	}
	return nil
}

// IsLoopback reports whether the host of addr, a HOST:PORT, is this machine. It resolves nothing.
func IsLoopback(addr string) bool {
	host, _, _ := net.SplitHostPort(addr)
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.IsLoopback()
}
