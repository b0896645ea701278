package remote

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"time"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/failshut/failshut/internal/wire/certs"
	"github.com/failshut/failshut/internal/wire/remoting"
)

// recheckInterval is how often certificates are reloaded and those of open connections verified
// again.
const recheckInterval = time.Second

func (n *Node) loadCertificates() error {
	if n.cfg.Plaintext {
		return nil
	}
	var err error
	if n.certs, err = certs.Open(n.cfg.Files, time.Now); err != nil {
		return fmt.Errorf("%w: %w", ErrConfig, err)
	}
	if own := n.certs.Shown().Own.Leaf; n.nodeOf(own) != n.cfg.Node {
		return fmt.Errorf("%w: certificate %s has the URIs %v, want only failshut://%s/%s",
			ErrConfig, n.cfg.Files.Cert, own.URIs, n.cfg.Cluster, n.cfg.Node)
	}
	return nil
}

// nodeOf returns the node of this cluster that a certificate names, or "".
func (n *Node) nodeOf(c *x509.Certificate) string {
	if len(c.URIs) != 1 {
		return ""
	}
	if name, ok := strings.CutPrefix(c.URIs[0].String(), "failshut://"+n.cfg.Cluster+"/"); ok {
		return name
	}
	return ""
}

// identify verifies a certificate chain and returns the peer that it names.
func (n *Node) identify(chain []*x509.Certificate, usage x509.ExtKeyUsage) (*peer, error) {
	if err := remoting.Verify(chain, n.certs.Shown().Authorities, usage); err != nil {
		return nil, err
	}
	p, err := n.peer(n.nodeOf(chain[0]))
	if errors.Is(err, ErrUnknownPeer) {
		return nil, fmt.Errorf("certificate for %v does not name a peer", chain[0].URIs)
	}
	return p, err
}

// verifyClient returns the peer that a client's certificate names, and reports a refusal.
func (n *Node) verifyClient(chain []*x509.Certificate) (*peer, error) {
	p, err := n.identify(chain, x509.ExtKeyUsageClientAuth)
	if err != nil && n.ctx.Err() == nil {
		n.refuse("", ReasonCertificate, err)
	}
	return p, err
}

// verifyServer checks that a server's certificate names p, and reports a refusal.
func (p *peer) verifyServer(chain []*x509.Certificate) error {
	named, err := p.node.identify(chain, x509.ExtKeyUsageServerAuth)
	if err == nil && named.Node != p.Node {
		err = fmt.Errorf("certificate is for node %s, want %s", named.Node, p.Node)
	}
	if err != nil && p.ctx.Err() == nil {
		p.node.refuse(p.Node, ReasonCertificate, err)
	}
	return err
}

func (n *Node) serverCredentials() credentials.TransportCredentials {
	return n.credentials(func(chain []*x509.Certificate) error {
		_, err := n.verifyClient(chain)
		return err
	})
}

// credentials returns the TLS settings for either side of a connection. Session resumption is
// disabled so that verify checks every connection.
func (n *Node) credentials(verify func([]*x509.Certificate) error) credentials.TransportCredentials {
	if n.certs == nil {
		return insecure.NewCredentials()
	}
	return credentials.NewTLS(&tls.Config{
		MinVersion:             tls.VersionTLS13,
		SessionTicketsDisabled: true,
		ClientAuth:             tls.RequestClientCert, // verify rejects a missing certificate, so that it is counted
		InsecureSkipVerify:     true,                  // verify checks the chain and the node URI instead of a host name
		VerifyConnection:       func(s tls.ConnectionState) error { return verify(s.PeerCertificates) },
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			return &n.certs.Shown().Own, nil
		},
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return &n.certs.Shown().Own, nil
		},
	})
}
