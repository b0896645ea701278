package control_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/wire/certs/certtest"
	"github.com/failshut/failshut/internal/wire/certs/programcert"
)

// long is when certificates end that are good.
func long() time.Time { return time.Now().AddDate(1, 0, 0) }

// past is when those have ended that are not.
func past() time.Time { return time.Now().AddDate(0, 0, -1) }

// guarded serves a node over TLS on loopback for the length of the test. Each handshake that comes to nothing is told.
func guarded(t *testing.T, files control.Files, cfg control.Config) (addr string, papers *control.ServerTLS, strangers <-chan struct{}) {
	t.Helper()
	l, err := control.ListenTCP("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return guardedAt(t, l, files, cfg)
}

// guardedAt is guarded on a listener of the test's.
func guardedAt(t *testing.T, l net.Listener, files control.Files, cfg control.Config) (addr string, papers *control.ServerTLS, strangers <-chan struct{}) {
	t.Helper()
	papers, err := control.LoadServerTLS(files, time.Now)
	if err != nil {
		t.Fatal(err)
	}
	told := make(chan struct{}, 64)
	cfg.Stranger = func() { told <- struct{}{} }
	ctx, cancel := context.WithCancel(t.Context())
	served := make(chan error, 1)
	go func() { served <- control.New(cfg, &node{}).Serve(ctx, papers.NewListener(l), time.Second) }()
	t.Cleanup(func() {
		cancel()
		if err := <-served; err != nil {
			t.Errorf("Serve() = %v, want nil after its context ended", err)
		}
	})
	return "https://" + l.Addr().String(), papers, told
}

// asks is a status by that token and those papers.
func asks(t *testing.T, addr, token string, files control.Files) (int, error) {
	t.Helper()
	c, err := control.DialTLS(addr, token, files)
	if err != nil {
		t.Fatal(err)
	}
	status, _, err := c.Get(t.Context(), "/api/v1/status")
	return status, err
}

func TestClientVerifiesServerCertificate(t *testing.T) {
	ours, foreign := certtest.NewAuthority(t, "ours"), certtest.NewAuthority(t, "foreign")
	good := ours.Issue(t, long(), nil)
	for name, c := range map[string]struct {
		node control.Files
		ca   string
		want string // in the error; empty: an answer
	}{
		"its authority is known":    {good, ours.File, ""},
		"another one is known":      {good, foreign.File, "signed by unknown authority"},
		"this machine knows it not": {good, "", "the system trust store"},
		"it has expired":            {ours.Issue(t, past(), nil), ours.File, "expired"},
		"it is of another machine":  {ours.Issue(t, long(), func(c *x509.Certificate) { c.IPAddresses = []net.IP{net.IPv4(10, 0, 0, 1)} }), ours.File, "valid for 10.0.0.1"},
		"it is a client's":          {ours.Issue(t, long(), func(c *x509.Certificate) { c.ExtKeyUsage = c.ExtKeyUsage[1:] }), ours.File, "incompatible key usage"},
	} {
		t.Run(name, func(t *testing.T) {
			addr, _, strangers := guarded(t, control.Files{Cert: c.node.Cert, Key: c.node.Key}, config())
			status, err := asks(t, addr, "vera-token", control.Files{CA: c.ca})
			if c.want == "" {
				if err != nil || status != 200 {
					t.Errorf("%d, %v, want an answer", status, err)
				}
				return
			}
			if !errors.Is(err, control.ErrUntrusted) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("error = %v, want %v and %q", err, control.ErrUntrusted, c.want)
			}
			<-strangers
		})
	}
}

// TestMutualTLSAcceptsClientFromTrustedCA also checks that a token is still required.
func TestMutualTLSAcceptsClientFromTrustedCA(t *testing.T) {
	ours, foreign := certtest.NewAuthority(t, "ours"), certtest.NewAuthority(t, "foreign")
	addr, _, strangers := guarded(t, ours.Issue(t, long(), nil), config())
	own := ours.Issue(t, long(), nil)
	if status, err := asks(t, addr, "vera-token", own); err != nil || status != 200 {
		t.Errorf("a certificate and a token: %d, %v, want 200", status, err)
	}
	if status, err := asks(t, addr, "", own); err != nil || status != 401 {
		t.Errorf("a certificate alone: %d, %v, want 401: it gives no role", status, err)
	}
	if len(strangers) != 0 {
		t.Error("somebody who was let in is counted as refused")
	}
	for name, c := range map[string]struct {
		files control.Files
		want  string
	}{
		"none":        {control.Files{}, "the node requires a client certificate, and none was given"},
		"a foreign":   {foreign.Issue(t, long(), nil), "the client certificate was "},
		"an expired":  {ours.Issue(t, past(), nil), "valid until "},
		"a server's":  {ours.Issue(t, long(), func(c *x509.Certificate) { c.ExtKeyUsage = c.ExtKeyUsage[:1] }), "the client certificate was "},
		"a program's": {ours.Issue(t, long(), func(c *x509.Certificate) { c.URIs = programcert.New("model", "quoter").URIs }), "the client certificate was "},
	} {
		t.Run(name, func(t *testing.T) {
			c.files.CA = ours.File
			status, err := asks(t, addr, "vera-token", c.files)
			if !errors.Is(err, control.ErrUntrusted) && !errors.Is(err, control.ErrUnreachable) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%d, error = %v, want one that says %q", status, err, c.want)
			}
			<-strangers
		})
	}
}

// abroad is a listener to which everybody comes from another machine.
type abroad struct{ net.Listener }

func (a abroad) Accept() (net.Conn, error) {
	c, err := a.Listener.Accept()
	return traveller{c}, err
}

type traveller struct{ net.Conn }

func (traveller) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(10, 0, 0, 5), Port: 4242} }

// TestAnonymousViewerIsLoopbackOnly checks that neither a certificate nor the Host header grants
// the role.
func TestAnonymousViewerIsLoopbackOnly(t *testing.T) {
	files := certtest.NewAuthority(t, "ours").Issue(t, long(), nil)
	cfg := config()
	cfg.Anonymous = true
	near, _, _ := guarded(t, files, cfg)
	l, err := control.ListenTCP("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	far, _, _ := guardedAt(t, abroad{l}, files, cfg)
	for _, c := range []struct {
		addr, token string
		want        int
	}{{near, "", 200}, {far, "", 401}, {far, "vera-token", 200}} {
		if status, err := asks(t, c.addr, c.token, files); err != nil || status != c.want {
			t.Errorf("%s with token %q: %d, %v, want %d", c.addr, c.token, status, err, c.want)
		}
	}
}

func TestOldVersionsOfTLSAreRefused(t *testing.T) {
	ours := certtest.NewAuthority(t, "ours")
	files := ours.Issue(t, long(), nil)
	addr, _, strangers := guarded(t, control.Files{Cert: files.Cert, Key: files.Key}, config())
	for _, version := range []uint16{tls.VersionTLS10, tls.VersionTLS11, tls.VersionTLS12} {
		d := tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true, MinVersion: version, MaxVersion: version}} //nolint:gosec // it is to be refused for its version alone
		c, err := d.DialContext(t.Context(), "tcp", strings.TrimPrefix(addr, "https://"))
		if err == nil {
			_ = c.Close()
		}
		if err == nil || !strings.Contains(err.Error(), "protocol version") {
			t.Errorf("%s: error = %v, want one about the version", tls.VersionName(version), err)
		}
		<-strangers
	}
}

// wheel turns Keep once for each word it is given, and says when Keep comes back.
type wheel struct{ turn, back chan struct{} }

func (w wheel) wait(ctx context.Context) error {
	w.back <- struct{}{}
	select {
	case <-w.turn:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (w wheel) round() { w.turn <- struct{}{}; <-w.back }

func TestCertificatesAreRenewedWithoutARestart(t *testing.T) {
	ours, next := certtest.NewAuthority(t, "ours"), certtest.NewAuthority(t, "next")
	files := ours.Issue(t, long(), nil)
	shown := control.Files{Cert: files.Cert, Key: files.Key}
	addr, papers, _ := guarded(t, shown, config())
	said, w := make(lines, 64), wheel{make(chan struct{}), make(chan struct{})}
	ctx, cancel := context.WithCancel(t.Context())
	kept := make(chan error, 1)
	go func() { kept <- papers.Keep(ctx, w.wait, slog.New(slog.NewTextHandler(said, nil))) }()
	<-w.back
	known := func(when, ca string) {
		t.Helper()
		if status, err := asks(t, addr, "vera-token", control.Files{CA: ca}); err != nil || status != 200 {
			t.Errorf("%s: %d, %v, want an answer to who knows %s", when, status, err, ca)
		}
	}
	w.round()
	known("nothing has changed", ours.File)

	before, err := os.ReadFile(files.Key)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(files.Key, before[:len(before)/2], 0o600); err != nil { // as whoever writes it would find it
		t.Fatal(err)
	}
	for range 3 {
		w.round()
	}
	known("half a key", ours.File)
	certtest.Replace(t, files, ours.Issue(t, past(), nil))
	w.round()
	w.round()
	known("one that has ended", ours.File)
	another := next.Issue(t, long(), nil)
	certtest.Replace(t, files, control.Files{Cert: another.Cert, Key: files.Key})
	w.round() // between the one file and the other: not worth a word
	certtest.Replace(t, files, another)
	w.round()
	known("another one", next.File)
	if _, err := asks(t, addr, "vera-token", control.Files{CA: ours.File}); !errors.Is(err, control.ErrUntrusted) {
		t.Errorf("the old one is still shown: %v", err)
	}
	if err := os.Remove(files.Cert); err != nil {
		t.Fatal(err)
	}
	w.round()
	w.round()
	known("no file", next.File)

	cancel()
	if err := <-kept; !errors.Is(err, context.Canceled) {
		t.Errorf("Keep() = %v, want the cause of its end", err)
	}
	close(said)
	var text []string
	for line := range said {
		text = append(text, line)
	}
	for i, want := range []string{"failed to find any PEM data", "is valid only from 2020-01-01 ", "was renewed", "no such file"} {
		if len(text) != 4 || !strings.Contains(text[i], want) {
			t.Fatalf("the log says %q, want one line for each change: %q at %d", text, want, i)
		}
	}
	if left := papers.DaysLeft(); left < 364 || left > 366 {
		t.Errorf("%d days are left, want a year", left)
	}
}

// TestRemovedCARejectsItsClients includes clients accepted earlier: TLS sessions are not resumed.
func TestRemovedCARejectsItsClients(t *testing.T) {
	ours, next := certtest.NewAuthority(t, "ours"), certtest.NewAuthority(t, "next")
	files, own := ours.Issue(t, long(), nil), ours.Issue(t, long(), nil)
	files.CA = filepath.Join(t.TempDir(), "clients.pem")
	known := func(a *certtest.Authority) {
		b, err := os.ReadFile(a.File)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(files.CA, b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	known(ours)
	addr, papers, strangers := guarded(t, files, config())
	mine, err := tls.LoadX509KeyPair(own.Cert, own.Key)
	if err != nil {
		t.Fatal(err)
	}
	way := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{
		InsecureSkipVerify: true, Certificates: []tls.Certificate{mine}, ClientSessionCache: tls.NewLRUClientSessionCache(0), //nolint:gosec // this is about the other side
	}}
	comes := func() error {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, addr+"/livez", nil)
		if err != nil {
			t.Fatal(err)
		}
		answer, err := way.RoundTrip(r)
		if err != nil {
			return err
		}
		if answer.TLS.DidResume {
			t.Error("a connection goes on with what was found of another")
		}
		return answer.Body.Close()
	}
	for range 2 {
		if err := comes(); err != nil {
			t.Fatal(err)
		}
	}
	known(next)
	if changed, err := papers.Renew(); err != nil || !changed {
		t.Fatalf("Renew() = %v, %v, want a change", changed, err)
	}
	if comes() == nil {
		t.Error("somebody came in whose authority is not known any more")
	}
	<-strangers
}
