package counterparts

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/ports"
)

// PrepareTLSExecutor prepares executor, which fills every limit order, as the acceptor SIM for the
// given client. It validates messages against the dictionary of version, and uses QuickFIX's own
// TLS with a client certificate required. It returns the address and the client's TLS settings.
func PrepareTLSExecutor(t testing.TB, version, client string) (p *Program, addr string, cfg *tls.Config) {
	t.Helper()
	program(t, "executor") // skip before generating a key
	dir, port := t.TempDir(), strconv.Itoa(ports.Reserve(t))
	certPEM, keyPEM := selfSigned(t)
	cert, key := filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	for name, content := range map[string][]byte{cert: certPEM, key: keyPEM} {
		if err := os.WriteFile(name, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	pair, err := tls.X509KeyPair(certPEM, keyPEM)
	if err != nil {
		t.Fatal(err)
	}
	cfg = &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{pair}}
	cfg.RootCAs.AddCert(pair.Leaf)
	p = prepare(t, "executor", version, []string{ // QuickFIX reads TLS settings only from [DEFAULT]
		"ServerCertificateFile=" + cert, "ServerCertificateKeyFile=" + key, "CertificationAuthoritiesFile=" + cert,
		"CertificateVerifyLevel=1",
	}, []string{
		"ConnectionType=acceptor", "SocketReuseAddress=Y", "SocketAcceptPort=" + port, "SenderCompID=SIM", "TargetCompID=" + client,
		"UseDataDictionary=Y",
	})
	p.args = []string{"SSL"}
	return p, net.JoinHostPort("127.0.0.1", port), cfg
}

// selfSigned returns a certificate for both ends of a loopback connection. QuickFIX 1.15 does not
// accept elliptic curve keys.
func selfSigned(t testing.TB) (cert, key []byte) {
	t.Helper()
	private, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "interop"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore: time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC), NotAfter: time.Date(2120, 1, 1, 0, 0, 0, 0, time.UTC),
		IsCA: true, BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &private.PublicKey, private)
	if err != nil {
		t.Fatal(err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
		pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(private)})
}
