package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// expandPaths expands a leading ~ and environment variables in every key of f that names a file.
func (d *decoder) expandPaths(f *File) {
	dir := filepath.Dir(f.Name)
	if x := f.Exchange; x != nil {
		d.expandPath("venue.data", dir, &x.Venue.Data)
		d.expandPath("ledger.file", dir, &x.Ledger.File)
		for i := range x.Sessions {
			d.expandSecret(fmt.Sprintf("sessions[%d].password", i), dir, &x.Sessions[i].Password)
		}
		return
	}
	n := f.Node
	d.expandPath("node.data", dir, &n.Node.Data)
	d.expandPath("telemetry.slo", dir, &n.Telemetry.SLO)
	d.expandPath("admin.socket.path", dir, &n.Admin.Socket.Path)
	d.expandPath("protoactor.certs", dir, &n.Protoactor.Certs)
	for key, t := range map[string]*TLS{"admin.tls": &n.Admin.TLS, "cluster.tls": &n.Cluster.TLS} {
		d.expandPath(key+".cert", dir, &t.Cert)
		d.expandPath(key+".key", dir, &t.Key)
		d.expandPath(key+".ca", dir, &t.CA)
	}
	for i, s := range n.Strategies {
		for j := range s.Warmup {
			d.expandPath(fmt.Sprintf("strategies[%d].warmup[%d]", i, j), dir, &s.Warmup[j])
		}
	}
	d.resolveFeedPasswords(n, dir)
	for i := range n.Feeds {
		d.resolveRecord(fmt.Sprintf("feeds[%d]", i), dir, &n.Feeds[i])
	}
	for i := range n.Venues {
		if !n.Venues[i].HasFIXSession(n.Node.ID) {
			continue // the files are never read
		}
		t, key := &n.Venues[i].Session.TLS, fmt.Sprintf("venues[%d].session", i)
		d.expandPath(key+".tls.cert", dir, &t.Cert)
		d.expandPath(key+".tls.key", dir, &t.Key)
		d.expandPath(key+".tls.ca", dir, &t.CA)
		d.expandSecret(key+".password", dir, &n.Venues[i].Session.Password)
		d.expandSessionSecrets(key, dir, &n.Venues[i].Session)
	}
}

func (d *decoder) expandSecret(key, dir string, s *Secret) {
	if name, ok := strings.CutPrefix(s.ref, "file:"); ok {
		d.expandPath(key, dir, &name)
		s.ref = "file:" + name
	}
}

// expandPath expands *name, which is relative to dir. A path that exists as written is kept:
// earlier releases created directories named ~, and a node must still find a journal stored in one.
func (d *decoder) expandPath(key, dir string, name *string) {
	if !strings.HasPrefix(*name, "~") && !strings.Contains(*name, "$") {
		return
	}
	literal := *name
	if !filepath.IsAbs(literal) {
		literal = filepath.Join(dir, literal)
	}
	if _, err := os.Lstat(literal); err == nil {
		d.warn(d.at(key), key, fmt.Sprintf("%s is not expanded because %q exists under that literal name", key, literal), "")
		return
	}
	if rest, ok := strings.CutPrefix(*name, "~"); ok {
		if rest != "" && rest[0] != '/' {
			d.errorf(key, "%s starts with ~USER, which is not expanded; write the full path", key)
			return
		}
		*name = "${HOME}" + rest
	}
	*name = os.Expand(*name, func(variable string) string {
		if d.shared && variable == nodeVariable {
			return d.member
		}
		value := os.Getenv(variable)
		if value == "" {
			d.errorf(key, "%s uses the environment variable %s, which is not set", key, variable)
		}
		return value
	})
}
