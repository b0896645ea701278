package control

import (
	"crypto/tls"
	"net"
	"time"

	"github.com/failshut/failshut/internal/certs"
)

// Files name the papers of one side of a connection.
type Files = certs.Files

// ErrPapers says that one of the Files is not what it should be.
var ErrPapers = certs.ErrPapers

// Papers are those of a listener that speaks TLS.
type Papers struct{ *certs.Papers }

// OpenPapers reads the files of a listener. Where files.CA is set, whoever knocks needs a certificate that comes from there.
func OpenPapers(files Files, now func() time.Time) (*Papers, error) {
	p, err := certs.Open(files, now)
	if err != nil {
		return nil, err
	}
	return &Papers{p}, nil
}

// Guard has whoever comes to l speak TLS by the papers of that moment.
func (p *Papers) Guard(l net.Listener) net.Listener {
	c := speaking()
	c.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) { return p.config(), nil }
	return tls.NewListener(l, c)
}

// config is how the listener speaks by what its files held last.
func (p *Papers) config() *tls.Config {
	shown, c := p.Shown(), speaking()
	c.Time, c.Certificates = p.Now, []tls.Certificate{shown.Own}
	if shown.Authorities != nil {
		c.ClientAuth, c.ClientCAs = tls.RequireAndVerifyClientCert, shown.Authorities
	}
	return c
}

// speaking is how a listener speaks TLS. Nothing is resumed, so that the papers of each connection are looked at.
func speaking() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true, NextProtos: []string{"http/1.1"}}
}
