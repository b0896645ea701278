package control

import (
	"crypto/tls"
	"errors"
	"net"
	"time"

	"github.com/failshut/failshut/internal/wire/certs"
	"github.com/failshut/failshut/internal/wire/certs/programcert"
)

// Files names the TLS certificate, key and CA files of a client or server.
type Files = certs.Files

// ErrCertFiles reports invalid TLS certificate files.
var ErrCertFiles = certs.ErrInvalid

// ServerTLS holds the TLS certificates of a listener.
type ServerTLS struct{ *certs.Bundle }

// LoadServerTLS loads a listener's certificates. If files.CA is set, clients must present a
// certificate signed by it.
func LoadServerTLS(files Files, now func() time.Time) (*ServerTLS, error) {
	p, err := certs.Open(files, now)
	if err != nil {
		return nil, err
	}
	return &ServerTLS{p}, nil
}

// NewListener wraps l in TLS. Each handshake uses the most recently loaded certificates.
func (p *ServerTLS) NewListener(l net.Listener) net.Listener {
	c := baseTLSConfig()
	c.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) { return p.config(), nil }
	return tls.NewListener(l, c)
}

// config returns a TLS configuration with the current certificates.
func (p *ServerTLS) config() *tls.Config {
	shown, c := p.Shown(), baseTLSConfig()
	c.Time, c.Certificates = p.Now, []tls.Certificate{shown.Own}
	if shown.Authorities != nil {
		c.ClientAuth, c.ClientCAs = tls.RequireAndVerifyClientCert, shown.Authorities
		c.VerifyConnection = rejectPrograms
	}
	return c
}

// rejectPrograms refuses the certificate of a protoactor program, which the same CA may have
// signed.
func rejectPrograms(s tls.ConnectionState) error {
	if len(s.PeerCertificates) > 0 && len(programcert.Strategies(s.PeerCertificates[0])) > 0 {
		return errors.New("the certificate belongs to a protoactor program, want an operator's")
	}
	return nil
}

// baseTLSConfig disables session resumption, so that certificates are verified on every connection.
func baseTLSConfig() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true, NextProtos: []string{"http/1.1"}}
}
