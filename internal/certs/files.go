package certs

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
)

// Files name the papers of one side of a connection, in PEM. None need be there but what the side is to show or to check.
type Files struct {
	Cert string // its certificate, ahead of those that lead from it to its authority
	Key  string // the private key of that; nobody but its owner may have a right to the file
	CA   string // the authorities from which the other side's certificate has to come
}

// ErrPapers says that one of the Files is not what it should be.
var ErrPapers = errors.New("no papers")

// longestPaper is more than any of the files needs, in bytes.
const longestPaper = 1 << 20

func (f Files) read() (*Set, error) {
	own, err := CertificateOf(f)
	if err != nil || f.CA == "" {
		return &Set{Own: own}, err
	}
	authorities, err := AuthoritiesOf(f.CA)
	return &Set{own, authorities}, err
}

// CertificateOf reads a certificate and its key. Its error is ErrPapers.
func CertificateOf(files Files) (tls.Certificate, error) {
	cert, err := paperOf(files.Cert, 0)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := paperOf(files.Key, 0o077)
	if err != nil {
		return tls.Certificate{}, err
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("%w: %s with the key %s: %w", ErrPapers, files.Cert, files.Key, err)
	}
	if begun := bytes.Count(cert, []byte("-----BEGIN CERTIFICATE")); begun != len(pair.Certificate) { // X509KeyPair passes over what is cut short
		return tls.Certificate{}, fmt.Errorf("%w: %s has %d certificates and %d of them whole, want the whole chain", ErrPapers, files.Cert, begun, len(pair.Certificate))
	}
	return pair, nil
}

// AuthoritiesOf reads every certificate of a file. One that is cut short is an error: half of the authorities would shut the other half out. Its error is ErrPapers.
func AuthoritiesOf(name string) (*x509.CertPool, error) {
	read, err := paperOf(name, 0)
	if err != nil {
		return nil, err
	}
	pool, found := x509.NewCertPool(), 0
	for block, rest := pem.Decode(read); block != nil; block, rest = pem.Decode(rest) {
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("%w: %s holds a %q that is no certificate: %w", ErrPapers, name, block.Type, err)
		}
		pool.AddCert(cert)
		found++
	}
	if begun := bytes.Count(read, []byte("-----BEGIN")); found == 0 || found != begun {
		return nil, fmt.Errorf("%w: %s has %d certificates and %d of them whole, want those of the authorities, in PEM", ErrPapers, name, begun, found)
	}
	return pool, nil
}

// paperOf reads a regular file, to which nobody has a right that forbidden names.
func paperOf(name string, forbidden os.FileMode) ([]byte, error) {
	info, err := os.Stat(name)
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: %w", ErrPapers, err)
	case !info.Mode().IsRegular() || info.Size() > longestPaper:
		return nil, fmt.Errorf("%w: %s is %s with %d bytes, want a regular file of at most %d", ErrPapers, name, info.Mode(), info.Size(), longestPaper)
	case info.Mode().Perm()&forbidden != 0:
		return nil, fmt.Errorf("%w: %s has the mode %04o, want 0600 or less: it is a secret", ErrPapers, name, info.Mode().Perm())
	}
	read, err := os.ReadFile(name)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrPapers, err)
	}
	return read, nil
}
