package certs

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"time"
)

// How long certificates hold. That of an authority is in the files of every member, so it outlives those it signs by far.
const (
	authorityYears = 10
	memberYears    = 1
)

// early is how far behind the clock of another machine may be.
const early = time.Hour

// Authority makes the certificates of one cluster. Whoever has its key can make a member, so the key belongs where no node runs.
type Authority struct {
	cert *x509.Certificate
	key  crypto.Signer
	file string
}

// OpenAuthority reads the authority whose files ca.pem and ca.key are in a folder, and founds it where there is neither.
func OpenAuthority(dir, name string, now time.Time) (*Authority, error) {
	files := Files{Cert: filepath.Join(dir, "ca.pem"), Key: filepath.Join(dir, "ca.key")}
	_, noCert := os.Stat(files.Cert)
	_, noKey := os.Stat(files.Key)
	if errors.Is(noCert, fs.ErrNotExist) && errors.Is(noKey, fs.ErrNotExist) {
		if err := found(files, name, now); err != nil {
			return nil, err
		}
	}
	pair, err := CertificateOf(files)
	if err != nil {
		return nil, err
	}
	key, ok := pair.PrivateKey.(crypto.Signer)
	if !ok || !pair.Leaf.IsCA || pair.Leaf.Subject.CommonName != name {
		return nil, fmt.Errorf("%w: %s is of %q, want the authority %q", ErrPapers, files.Cert, pair.Leaf.Subject.CommonName, name)
	}
	return &Authority{pair.Leaf, key, files.Cert}, nil
}

func found(files Files, name string, now time.Time) error {
	cert := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, NotBefore: now.Add(-early), NotAfter: now.AddDate(authorityYears, 0, 0),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
	}
	return sign(files, cert, cert, nil)
}

// Issue makes a certificate that bears a name, for either side of a connection, and its key: FILE.pem and FILE.key in a folder. Those that
// are there are replaced, so this is also how one is renewed. File is no path, and not "ca".
func (a *Authority) Issue(dir, file string, name *url.URL, now time.Time) (Files, error) {
	if file == "ca" || file != filepath.Base(file) {
		return Files{}, fmt.Errorf("%w: a certificate would be in %s.pem, want a name of its own", ErrPapers, file)
	}
	files := Files{Cert: filepath.Join(dir, file+".pem"), Key: filepath.Join(dir, file+".key"), CA: a.file}
	until := now.AddDate(memberYears, 0, 0)
	if until.After(a.cert.NotAfter) {
		until = a.cert.NotAfter
	}
	return files, sign(files, &x509.Certificate{
		Subject: pkix.Name{CommonName: file}, URIs: []*url.URL{name}, NotBefore: now.Add(-early), NotAfter: until,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}, a.cert, a.key)
}

// sign makes a key and a certificate for it, by another one; with nil by itself.
func sign(files Files, cert, by *x509.Certificate, with crypto.Signer) error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	if with == nil {
		with = key
	}
	der, err := x509.CreateCertificate(rand.Reader, cert, by, &key.PublicKey, with) // it draws the serial number
	if err != nil {
		return err
	}
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	if err := put(files.Key, "PRIVATE KEY", secret); err != nil { // between the two they do not fit, and whoever reads them waits
		return err
	}
	return put(files.Cert, "CERTIFICATE", der)
}

// put writes a file whole or not at all, for its owner alone.
func put(name, kind string, der []byte) error {
	f, err := os.OpenFile(name+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	err = errors.Join(pem.Encode(f, &pem.Block{Type: kind, Bytes: der}), f.Sync(), f.Close())
	if err != nil {
		return err
	}
	return os.Rename(f.Name(), name)
}
