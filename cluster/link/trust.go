package link

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/url"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/certs"
)

// Name is the name that the certificate of a node bears, as a URI.
func Name(clusterName, node string) string {
	return (&url.URL{Scheme: "failshut", Host: clusterName, Path: "/" + node}).String()
}

// shown is what a side has shown of itself.
type shown struct {
	chain []*x509.Certificate
	usage x509.ExtKeyUsage // for which side of a connection it has to be good
	by    *certs.Set       // the authorities that it was judged by last
}

// judge says whose certificate was shown, or why it is nobody's.
func (s *shown) judge(members []Member, now time.Time) (Member, *Refusal) {
	if len(s.chain) == 0 {
		return Member{}, refuse(Missing, "no certificate")
	}
	if r := s.comes(now); r != nil {
		return Member{}, r
	}
	return s.member(members)
}

// member says whose name the certificate bears.
func (s *shown) member(members []Member) (Member, *Refusal) {
	uris := s.chain[0].URIs
	if len(uris) != 1 {
		return Member{}, refuse(Misnamed, "the certificate bears %d URIs, want that of a node", len(uris))
	}
	name := uris[0].String()
	i := slices.IndexFunc(members, func(m Member) bool { return m.Name == name })
	if i < 0 {
		return Member{}, refuse(Stranger, "the certificate is of %s, which is no member", name)
	}
	return members[i], nil
}

// comes says why a certificate does not come from our authorities, nil when it does.
func (s *shown) comes(now time.Time) *Refusal {
	leaf, between := s.chain[0], x509.NewCertPool()
	for _, c := range s.chain[1:] {
		between.AddCert(c)
	}
	_, err := leaf.Verify(x509.VerifyOptions{Roots: s.by.Authorities, Intermediates: between, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{s.usage}})
	if err == nil {
		return nil
	}
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		return refuse(Expired, "%w", err)
	}
	return refuse(Foreign, "%w", err)
}

// speaking is how a side speaks TLS: verify judges what the other one shows. Nothing is resumed, so that each connection is judged.
func (l *Link) speaking(set *certs.Set, verify func([]*x509.Certificate) error) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{set.Own}, SessionTicketsDisabled: true, Time: l.papers.Now,
		ClientAuth:         tls.RequestClientCert, // one that is missing is refused by verify, which has a reason for it
		InsecureSkipVerify: true,                  //nolint:gosec // verify does all of it, by the names of nodes and not of machines
		VerifyConnection:   func(s tls.ConnectionState) error { return verify(s.PeerCertificates) },
	}
}
