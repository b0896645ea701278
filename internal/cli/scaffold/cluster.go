package scaffold

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/ops/pki"
)

// Names of a cluster's config files.
const (
	ClusterFile = "cluster.yaml"
	VenueFile   = "venue.yaml"
)

// Cluster describes a cluster that trades on a simulated exchange in a process of its own.
type Cluster struct {
	Name      string
	Members   []Member // at least three
	Operators []Token
	Strategy  string
	Params    string // a YAML mapping on one line; may be empty
	Bars      bool   // the strategy reads bars
	Symbols   []string
	Exchange  netip.Addr // on loopback, market data is multicast there; otherwise it is sent to each member
	FirstPort int        // of the exchange; zero means DefaultFirstPort
}

// Member is a node of a new cluster.
type Member struct {
	ID, Addr, Admin string
	IP              netip.Addr // where it receives market data; unused if the exchange is on loopback
}

// Group returns the journal group of member i.
func (Cluster) Group(i int) string { return fmt.Sprint(10 + i) }

// MaxMembers is the number of members that Group can distinguish.
const MaxMembers = 90

// Role returns the role of member i.
func (c Cluster) Role(i int) string {
	if i < 3 || i < 5 && len(c.Members) >= 5 {
		return "voter"
	}
	return "nonvoter"
}

// The exchange's ports keep their distances from the first, which is that of FIX.
const (
	DefaultFirstPort = 7001
	MaxFirstPort     = 65000
)

// Port returns the exchange's port that has the given number by default.
func (c Cluster) Port(usual int) string {
	return fmt.Sprint(usual - DefaultFirstPort + cmp.Or(c.FirstPort, DefaultFirstPort))
}

// At returns the address of one of the exchange's ports.
func (c Cluster) At(usual int) string { return net.JoinHostPort(c.Exchange.String(), c.Port(usual)) }

// Listeners returns the addresses at which the exchange accepts connections.
func (c Cluster) Listeners() []string {
	return []string{c.At(7001), c.At(7013), "127.0.0.1:" + c.Port(7091)}
}

// Line returns the address at which member i receives market data. Members may share a host.
func (c Cluster) Line(i int) string {
	const firstPort = 7021
	return net.JoinHostPort(c.Members[i].IP.String(), c.Port(firstPort+i))
}

// Listed returns the symbols of the exchange: those that the cluster trades, and one to try adding.
func (c Cluster) Listed() []string {
	const spare = "NOVA"
	if slices.Contains(c.Symbols, spare) {
		return c.Symbols
	}
	return append(slices.Clone(c.Symbols), spare)
}

// SellsShort reports whether the file has to allow short sales.
func (c Cluster) SellsShort() bool { return sellsShort(c.Strategy) }

// Text returns the contents of ClusterFile.
func (c Cluster) Text() ([]byte, error) { return render(ClusterFile+".tmpl", c) }

// VenueText returns the contents of VenueFile.
func (c Cluster) VenueText() ([]byte, error) { return render(VenueFile+".tmpl", c) }

// TokenFile returns the file with an operator's token.
func TokenFile(dir string, t Token) string { return filepath.Join(dir, pki.Operators, t.Name+".token") }

// ProfileFile returns the file with an operator's profile.
func ProfileFile(dir string, t Token) string {
	return filepath.Join(dir, pki.Operators, t.Name+".yaml")
}

// Write creates the cluster's files in dir, either all or none. It returns ErrTaken if dir is not
// empty.
func (c Cluster) Write(dir string, now time.Time) error {
	entries, err := os.ReadDir(dir)
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return err
	case len(entries) > 0:
		return fmt.Errorf("%w: %s contains %s", ErrTaken, dir, entries[0].Name())
	}
	text, err := c.Text()
	if err == nil {
		err = os.MkdirAll(dir, 0o700)
	}
	if err == nil {
		err = Create(filepath.Join(dir, ClusterFile), text) // of two concurrent calls, one stops here
	}
	if err != nil {
		return err
	}
	if err = c.writeRest(dir, now); err != nil {
		entries, _ = os.ReadDir(dir) // the first error is the one to report
		for _, e := range entries {
			_ = os.RemoveAll(filepath.Join(dir, e.Name()))
		}
	}
	return err
}

func (c Cluster) writeRest(dir string, now time.Time) error {
	venue, err := c.VenueText()
	if err != nil {
		return err
	}
	ca := pki.Dir(dir)
	err = errors.Join(Create(filepath.Join(dir, VenueFile), venue), ca.Create(c.Name, now), os.Mkdir(filepath.Join(dir, pki.Operators), 0o700))
	if err != nil {
		return err
	}
	for _, t := range c.Operators {
		profile, err := render("profile.yaml.tmpl", map[string]any{"Members": c.Members, "TokenFile": filepath.Base(TokenFile(dir, t))})
		if err != nil {
			return err
		}
		if err := errors.Join(t.Write(TokenFile(dir, t)), Create(ProfileFile(dir, t), profile)); err != nil {
			return err
		}
	}
	for _, m := range c.Members {
		if _, err := ca.IssueNode(m.ID, []string{Host(m.Admin), Host(m.Addr)}, now); err != nil {
			return err
		}
		if err := daemon.MarkForBootstrap(filepath.Join(dir, m.ID, "data")); err != nil {
			return err
		}
	}
	return nil
}

// Host returns the host of a HOST:PORT address, or "" if it is invalid.
func Host(addr string) string {
	host, _, _ := net.SplitHostPort(addr)
	return host
}
