// Package pki manages a directory that holds a cluster's certificate authority (CA) and the
// certificates that it has issued:
//
//	ca.pem, ca.key                      the CA; the key stays off the nodes
//	ID/member.pem, ID/admin.pem         a node's certificates, each beside its .key file
//	ID/ca.pem                           the node's copy of the trusted CAs
//	operators/NAME.pem                  an operator's client certificate
//	programs/NAME.pem                   the certificate of a protoactor program
//
// Only a member certificate has a node's URI, so the others cannot join the cluster.
package pki

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/cluster/link"
	"github.com/failshut/failshut/internal/storage/atomicfile"
	"github.com/failshut/failshut/internal/wire/certs"
	"github.com/failshut/failshut/internal/wire/certs/programcert"
)

// Operators is the subdirectory for operators' credentials.
const Operators = "operators"

const (
	programs = "programs" // subdirectory
	caFile   = "ca.pem"
	caPrefix = "failshut cluster " // of the CA's common name, as in link.Certificates
)

// ErrName reports an invalid name of a cluster, node, operator or host.
var ErrName = errors.New("invalid name")

// ErrState reports that the directory's contents do not allow an operation. Nothing was changed.
var ErrState = errors.New("nothing was changed")

var (
	nameShape = regexp.MustCompile(`^[A-Za-z0-9_][\w-]*(\.[\w-]+)*$`)
	hostShape = regexp.MustCompile(`^([\w-]+\.)*[\w-]*[A-Za-z][\w-]*$`)
)

// CheckName returns ErrName unless name can identify a cluster, node or operator and name a file.
func CheckName(what, name string) error {
	if len(name) > 64 || !nameShape.MatchString(name) || name == Operators || name == "ca" {
		return fmt.Errorf("%w: %s is %q, want 1 to 64 letters, digits, dots, dashes or underscores, other than ca and %s", ErrName, what, name, Operators)
	}
	return nil
}

// IsHost reports whether host is an IP address or a DNS name.
func IsHost(host string) bool {
	return net.ParseIP(host) != nil || len(host) <= 253 && hostShape.MatchString(strings.TrimSuffix(host, "."))
}

// File is a file that was written.
type File struct {
	Name    string     `json:"file"`
	Hosts   []string   `json:"hosts"`
	Expires *time.Time `json:"expires"` // nil for a file of trusted CAs
}

// Dir is the path of a directory with a CA.
type Dir string

func (d Dir) path(names ...string) string {
	return filepath.Join(append([]string{string(d)}, names...)...)
}

// Create creates the directory if needed, and a CA for the named cluster.
func (d Dir) Create(cluster string, now time.Time) error {
	if err := errors.Join(CheckName("the cluster name", cluster), requireAbsent(d.path(caFile), d.path("ca.key"))); err != nil {
		return err
	}
	if err := os.MkdirAll(string(d), 0o700); err != nil {
		return err
	}
	_, err := certs.OpenAuthority(string(d), caPrefix+cluster, now)
	return err
}

func requireAbsent(names ...string) error {
	for _, name := range names {
		if _, err := os.Lstat(name); err == nil {
			return fmt.Errorf("%s already exists; %w", name, ErrState)
		}
	}
	return nil
}

func filesOf(cert string) certs.Files {
	return certs.Files{Cert: cert, Key: strings.TrimSuffix(cert, ".pem") + ".key"}
}

// IssueNode writes a node's directory. Its admin certificate is valid for hosts and for loopback.
func (d Dir) IssueNode(id string, hosts []string, now time.Time) ([]File, error) {
	admin := &x509.Certificate{Subject: pkix.Name{CommonName: id}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}
	if err := errors.Join(CheckName("the node ID", id), addHosts(admin, slices.Concat(hosts, []string{"localhost", "127.0.0.1", "::1"}))); err != nil {
		return nil, err
	}
	ca, err := certs.LoadAuthority(string(d))
	if err != nil {
		return nil, err
	}
	cluster, ours := strings.CutPrefix(ca.Name(), caPrefix)
	uri, err := url.Parse(link.Name(cluster, id))
	if err != nil || !ours {
		return nil, fmt.Errorf("%w: the CA in %s is named %q, want %q and the cluster's name", certs.ErrInvalid, d, ca.Name(), caPrefix)
	}
	written, err := d.issue(ca, now, issued{d.path(id, "member.pem"), certs.Member(id, uri)}, issued{d.path(id, "admin.pem"), admin})
	if err != nil {
		return nil, err
	}
	trusted, err := d.copyTrusted(d.path(id, caFile))
	return append(written, trusted...), err
}

// IssueOperator writes a client certificate for the admin API.
func (d Dir) IssueOperator(name string, now time.Time) ([]File, error) {
	if err := CheckName("the operator's name", name); err != nil {
		return nil, err
	}
	ca, err := certs.LoadAuthority(string(d))
	if err != nil {
		return nil, err
	}
	cert := &x509.Certificate{Subject: pkix.Name{CommonName: name}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	return d.issue(ca, now, issued{d.path(Operators, name+".pem"), cert})
}

// IssueProgram writes a certificate with which a protoactor program can reach the given strategies.
func (d Dir) IssueProgram(name string, strategies []string, now time.Time) ([]File, error) {
	if err := CheckName("the program's name", name); err != nil {
		return nil, err
	}
	for _, s := range strategies {
		if len(s) > 64 || !nameShape.MatchString(s) {
			return nil, fmt.Errorf("%w: the strategy is %q, want its name in the node file", ErrName, s)
		}
	}
	ca, err := certs.LoadAuthority(string(d))
	if err != nil {
		return nil, err
	}
	return d.issue(ca, now, issued{d.path(programs, name+".pem"), programcert.New(name, strategies...)})
}

// issued is a certificate and the file that holds it.
type issued struct {
	file string
	cert *x509.Certificate
}

// issue signs certificates whose files must not exist.
func (Dir) issue(ca *certs.Authority, now time.Time, all ...issued) ([]File, error) {
	for _, x := range all {
		if err := requireAbsent(x.file, filesOf(x.file).Key); err != nil {
			return nil, err
		}
		if err := os.MkdirAll(filepath.Dir(x.file), 0o700); err != nil {
			return nil, err
		}
	}
	return sign(ca, now, all)
}

func sign(ca *certs.Authority, now time.Time, all []issued) (written []File, err error) {
	for _, x := range all {
		until, err := ca.Sign(filesOf(x.file), x.cert, now)
		if err != nil {
			return nil, err
		}
		written = append(written, File{x.file, hostsOf(x.cert), new(until.UTC().Truncate(time.Second))})
	}
	return written, nil
}

func hostsOf(cert *x509.Certificate) []string {
	hosts := append([]string{}, cert.DNSNames...)
	for _, ip := range cert.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	return hosts
}

func addHosts(cert *x509.Certificate, hosts []string) error {
	for _, host := range hosts {
		host = strings.TrimSuffix(host, ".")
		switch ip := net.ParseIP(host); {
		case slices.Contains(hostsOf(cert), host):
		case ip != nil:
			cert.IPAddresses = append(cert.IPAddresses, ip)
		case IsHost(host):
			cert.DNSNames = append(cert.DNSNames, host)
		default:
			return fmt.Errorf("%w: host is %q, want a DNS name or an IP address, without a port", ErrName, host)
		}
	}
	return nil
}

// Renew replaces every certificate in the directory, or those of one node, operator or program. It
// adds hosts to the admin certificates.
func (d Dir) Renew(only string, hosts []string, now time.Time) ([]File, error) {
	ca, err := certs.LoadAuthority(string(d))
	if err != nil {
		return nil, err
	}
	all, _, err := d.scan()
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(x issued) bool { return only != "" && x.cert.Subject.CommonName != only })
	if len(all) == 0 {
		return nil, fmt.Errorf("found no certificate %sin %s; %w", strings.TrimLeft(only+" ", " "), d, ErrState)
	}
	unused := len(hosts) > 0
	for _, x := range all {
		if len(hostsOf(x.cert)) == 0 {
			continue
		}
		if err := addHosts(x.cert, hosts); err != nil {
			return nil, err
		}
		unused = false
	}
	if unused {
		return nil, fmt.Errorf("%s has no admin certificate to add hosts to; %w", only, ErrState)
	}
	return sign(ca, now, all)
}

// scan returns the certificates that a trusted CA has issued in the directory and its immediate
// subdirectories, and the nodes' copies of the trusted CAs.
func (d Dir) scan() (all []issued, copies []string, err error) {
	trusted, err := certs.Read(d.path(caFile))
	if err != nil {
		return nil, nil, err
	}
	top, _ := fs.Glob(os.DirFS(string(d)), "*.pem") // the patterns are valid
	below, _ := fs.Glob(os.DirFS(string(d)), "*/*.pem")
	for _, name := range append(top, below...) {
		chain, err := certs.Read(d.path(name))
		if _, noKey := os.Stat(filesOf(d.path(name)).Key); err != nil && noKey == nil {
			return nil, nil, err // a damaged certificate must not be skipped
		}
		switch {
		case name == caFile || !slices.ContainsFunc(chain, func(c *x509.Certificate) bool { return signedBy(c, trusted...) }):
		case filepath.Base(name) == caFile:
			copies = append(copies, d.path(name))
		case !chain[0].IsCA:
			all = append(all, issued{d.path(name), chain[0]})
		}
	}
	return all, copies, nil
}

func signedBy(cert *x509.Certificate, cas ...*x509.Certificate) bool {
	return slices.ContainsFunc(cas, func(ca *x509.Certificate) bool { return cert.CheckSignatureFrom(ca) == nil })
}

// copyTrusted copies the file of trusted CAs.
func (d Dir) copyTrusted(to ...string) (written []File, err error) {
	text, err := os.ReadFile(d.path(caFile))
	if err != nil {
		return nil, err
	}
	for _, name := range to {
		if err := atomicfile.Write(name, text); err != nil {
			return nil, err
		}
		written = append(written, File{Name: name, Hosts: []string{}})
	}
	return written, nil
}

// ReplaceCA creates a new CA, and makes every file of trusted CAs list both it and the old one.
func (d Dir) ReplaceCA(now time.Time) ([]File, error) {
	trusted, err := certs.Read(d.path(caFile))
	if err != nil {
		return nil, err
	}
	if len(trusted) > 1 {
		return nil, fmt.Errorf("%s lists %d CAs, so a replacement is in progress: renew the certificates, then pass --finish; %w", d.path(caFile), len(trusted), ErrState)
	}
	_, copies, err := d.scan()
	if err == nil {
		err = certs.ReplaceAuthority(string(d), now)
	}
	if err != nil {
		return nil, err
	}
	return d.copyTrusted(append(copies, d.path(caFile))...)
}

// FinishReplacement removes the old CA from every file of trusted CAs. It returns ErrState while a
// certificate in the directory depends on that CA.
func (d Dir) FinishReplacement() ([]File, error) {
	ca, err := certs.LoadAuthority(string(d))
	if err != nil {
		return nil, err
	}
	trusted, err := certs.Read(d.path(caFile))
	if err != nil {
		return nil, err
	}
	all, copies, err := d.scan()
	if err != nil {
		return nil, err
	}
	for _, x := range all {
		if !signedBy(x.cert, trusted[0]) {
			return nil, fmt.Errorf("%s is signed by the old CA: run `failshut cert renew` first; %w", x.file, ErrState)
		}
	}
	if err := ca.DropOldAuthorities(); err != nil {
		return nil, err
	}
	return d.copyTrusted(append(copies, d.path(caFile))...)
}
