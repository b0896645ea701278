package config

import (
	"strings"
	"time"
)

// SessionTLS encrypts the FIX session. Set `cert` and `key` only in mode `mutual`. Without `ca`,
// the system's certificate authorities are trusted.
type SessionTLS struct {
	TLS
	// Name expected in the venue's certificate. If omitted, it is the host of the account's `addr`.
	ServerName string `yaml:"server_name" opt:""`
}

// Enabled reports whether the session uses TLS.
func (t SessionTLS) Enabled() bool { return t.Mode != "" && t.Mode != "none" }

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

func (d *decoder) checkSession(path string, v Venue, o Orders) {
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
	switch t, mutual := s.TLS, s.TLS.Mode == "mutual"; {
	case (t.Cert != "") != mutual || (t.Key != "") != mutual:
		errorf(".tls", "has mode %s; cert and key are required for mutual TLS and not allowed otherwise", t.Mode)
	case !t.Enabled() && t.CA+t.ServerName != "":
		errorf(".tls", "sets ca or server_name while TLS is off, want mode server or mutual")
	}
	if _, err := time.Parse("15:04", s.Reset.At); err != nil && s.Reset.At+s.Reset.Zone+s.Reset.Weekday != "" {
		errorf(".reset", "has at: %q, want a time of day such as 17:00", s.Reset.At)
	}
	if _, err := time.LoadLocation(s.Reset.Zone); err != nil {
		errorf(".reset.zone", "is %q, want a time zone such as America/New_York", s.Reset.Zone)
	}
	if s.Reset.OnLogon && o.Mode == "horizon" {
		errorf(".reset.on_logon", "discards execution reports that orders.mode horizon (send before saving to disk) needs after a crash, want mode journal")
	}
}
