package binancetest

import (
	"crypto/ed25519"
	"encoding/base64"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/failshut/failshut/market"
)

// request is a request of either API. Its accessors keep the first error in err.
type request struct {
	params   map[string]string
	apiKey   string
	payload  string    // the text that the signature covers
	session  *session  // nil for REST
	deadline time.Time // timestamp plus recvWindow
	late     error     // set if the timestamp is outside its window
	err      error
}

var (
	integerSyntax  = regexp.MustCompile(`^[0-9]{1,18}$`)
	decimalSyntax  = regexp.MustCompile(`^([0-9]{1,20})(\.[0-9]{1,20})?$`)
	clientIDSyntax = regexp.MustCompile(`^[a-zA-Z0-9-_]{1,36}$`)
)

func (r *request) fail(err error) {
	if r.err == nil {
		r.err = err
	}
}

func (r *request) has(name string) bool {
	_, ok := r.params[name]
	return ok
}

func (r *request) onlyKnown(m method) error {
	known := strings.Fields(m.params)
	if m.signed {
		known = append(known, "timestamp", "recvWindow", "signature")
	}
	if r.session != nil {
		known = append(known, "returnRateLimits")
		if m.signed {
			known = append(known, "apiKey")
		}
	}
	read := 0
	for name, value := range r.params {
		if value == "" {
			return badRequest(-1105, "Parameter '%s' was empty.", name)
		}
		if slices.Contains(known, name) {
			read++
		}
	}
	if read < len(r.params) {
		return badRequest(-1104, "Not all sent parameters were read; read '%d' parameter(s) but was sent '%d'.", read, len(r.params))
	}
	return nil
}

func (r *request) require(names ...string) {
	for _, name := range names {
		if !r.has(name) {
			r.fail(badRequest(-1102, "Mandatory parameter '%s' was not sent, was empty/null, or malformed.", name))
		}
	}
}

// text returns a parameter, or "" if it is missing or does not match syntax.
func (r *request) text(name string, syntax *regexp.Regexp) string {
	if r.has(name) && !syntax.MatchString(r.params[name]) {
		r.fail(badRequest(-1100, "Illegal characters found in parameter '%s'; legal range is '%s'.", name, syntax))
		return ""
	}
	return r.params[name]
}

func (r *request) integer(name string) int64 {
	n, _ := strconv.ParseInt(r.text(name, integerSyntax), 10, 64) // 0 if missing
	return n
}

// decimal returns a parameter in units of 1e-9, or 0 if it is missing.
func (r *request) decimal(name string) int64 {
	text := r.text(name, decimalSyntax)
	if text == "" {
		return 0
	}
	_, fraction, _ := strings.Cut(text, ".")
	q, err := market.ParseQty(text)
	switch {
	case len(strings.TrimRight(fraction, "0")) > 8:
		r.fail(badRequest(-1111, "Parameter '%s' has too much precision.", name))
	case err != nil:
		r.fail(badRequest(-1018, "Parameter '%s' overflowed.", name))
	}
	return int64(q)
}

// authenticate checks the key and signature, which a session that has logged on may omit. It
// leaves a timestamp outside its window to the caller.
func (s *server) authenticate(r *request) error {
	if r.session == nil || r.session.authorized.IsZero() || r.has("apiKey") || r.has("signature") {
		if err := s.verify(r); err != nil {
			return err
		}
	}
	r.require("timestamp")
	stamp, window := time.UnixMilli(r.integer("timestamp")), 5*time.Second
	if r.has("recvWindow") {
		window = time.Duration(r.decimal("recvWindow") / 1000) // from 1e-9 ms
	}
	r.deadline = stamp.Add(window)
	switch now := s.x.Now(); {
	case r.err != nil:
		return r.err
	case window > time.Minute:
		return badRequest(-1102, "'recvWindow' contains unexpected value. Cannot be greater than 60000.")
	case !stamp.Before(now.Add(time.Second)):
		r.late = badRequest(-1021, "Timestamp for this request was 1000ms ahead of the server's time.")
	case now.After(r.deadline):
		r.late = errTooOld
	}
	return nil
}

func (s *server) verify(r *request) error {
	if r.session != nil {
		r.require("apiKey")
	}
	r.require("signature")
	signature, err := base64.StdEncoding.DecodeString(r.params["signature"])
	switch key := s.cfg.Key; {
	case r.err != nil:
		return r.err
	case r.apiKey != key.APIKey || len(key.Public) != ed25519.PublicKeySize:
		return errKey
	case err != nil || !ed25519.Verify(key.Public, []byte(r.payload), signature):
		return badRequest(-1022, "Signature for this request is not valid.")
	}
	return nil
}
