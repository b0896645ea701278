package control

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/internal/certs"
)

// ErrUntrusted says that one side does not accept the other's certificate, or its version of TLS. Nothing was asked, so nothing was done.
var ErrUntrusted = errors.New("no trust")

// trust is by what a client knows a node, and by what a node may know the client.
type trust struct {
	files       Files
	authorities *x509.CertPool  // nil: those that this machine trusts
	own         tls.Certificate // empty: none is shown
	asked       atomic.Bool     // a node has wanted one
}

func trustOf(files Files) (t *trust, err error) {
	t = &trust{files: files}
	if (files.Cert == "") != (files.Key == "") {
		return nil, fmt.Errorf("the certificate is %q and its key %q, want both or neither", files.Cert, files.Key)
	}
	if files.CA != "" {
		if t.authorities, err = certs.AuthoritiesOf(files.CA); err != nil {
			return nil, err
		}
	}
	if files.Cert != "" {
		t.own, err = certs.CertificateOf(files)
	}
	return t, err
}

func (t *trust) config() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, RootCAs: t.authorities,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			t.asked.Store(true)
			return &t.own, nil
		},
	}
}

// refusals are the alerts by which a side says before anything was asked that it will not talk to the other (RFC 8446, 6.2).
var refusals = []tls.AlertError{
	40, 42, 43, 44, 45, 46, 48, 49, // the handshake, and all that may be wrong with a certificate
	70,  // the version
	116, // no certificate
}

// explain says what certificates had to do with a call that came to nothing. A nil trust knows of none.
func (t *trust) explain(err error) error {
	if t == nil {
		return fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	if _, ours := errors.AsType[*tls.CertificateVerificationError](err); ours {
		return fmt.Errorf("%w in the node: %w; judged by the authorities in %s", ErrUntrusted, err, cmp.Or(t.files.CA, "the trust of this machine"))
	}
	why := ErrUnreachable
	if alert, ok := errors.AsType[*net.OpError](err); ok && alert.Op == "remote error" &&
		slices.ContainsFunc(refusals, func(a tls.AlertError) bool { return a.Error() == alert.Err.Error() }) {
		why = fmt.Errorf("%w of the node", ErrUntrusted)
	}
	switch {
	case !t.asked.Load():
		return fmt.Errorf("%w: %w", why, err)
	case t.own.Leaf == nil:
		return fmt.Errorf("%w: %w; it wants a certificate, and none was given", why, err)
	}
	return fmt.Errorf("%w: %w; it was shown the certificate in %s, which holds until %s", why, err, t.files.Cert, t.own.Leaf.NotAfter.UTC().Format(time.DateTime))
}
