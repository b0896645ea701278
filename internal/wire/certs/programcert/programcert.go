// Package programcert defines the certificate of an outside program that sends to strategies.
//
// Its common name is the program's name, and it has one URI for each strategy that the program may
// reach. It has no node URI, so it cannot join the cluster, and no host name, so it cannot pose as
// a node's admin API.
package programcert

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"net/url"
	"strings"
)

// A strategy's URI is urn:failshut:strategy:NAME.
const (
	scheme = "urn"
	prefix = "failshut:strategy:"
)

// New returns the names and key usages of a program's certificate.
func New(program string, strategies ...string) *x509.Certificate {
	cert := &x509.Certificate{Subject: pkix.Name{CommonName: program}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	for _, s := range strategies {
		cert.URIs = append(cert.URIs, &url.URL{Scheme: scheme, Opaque: prefix + s})
	}
	return cert
}

// Strategies returns the strategies that cert names. There are none unless it is a program's.
func Strategies(cert *x509.Certificate) (names []string) {
	for _, u := range cert.URIs {
		if name, ok := strings.CutPrefix(u.Opaque, prefix); ok && u.Scheme == scheme {
			names = append(names, name)
		}
	}
	return names
}
