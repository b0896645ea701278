package venuecheck

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/registry"
)

// A check that goes on to the logon fails at the data directory, which is empty.
func TestFIXCheckLeavesTheSessionsOfOtherNodesAlone(t *testing.T) {
	const proceeds = "data directory failed"
	for name, tc := range map[string]struct {
		self, running string
		resets        bool
		order         *Order
		want          string
	}{
		"home before the first start":  {self: "n1", want: proceeds},
		"running standby":              {self: "n1", running: "n2", want: "connection skipped node n2 is running"},
		"running home":                 {self: "n2", running: "n1", resets: true, want: "connection skipped node n1"},
		"node of other accounts":       {self: "n1", running: "n3", want: proceeds},
		"standby":                      {self: "n2", want: "connection skipped another node may log on next"},
		"standby with resets":          {self: "n2", resets: true, want: proceeds},
		"order beside a standby":       {self: "n1", running: "n2", order: &Order{}, want: "order failed node n2"},
		"order in a stopped cluster":   {self: "n2", order: &Order{}, want: "order failed another node may log on next"},
		"order with resets":            {self: "n2", resets: true, order: &Order{}, want: proceeds},
		"order before the first start": {self: "n1", order: &Order{}, want: proceeds},
	} {
		t.Run(name, func(t *testing.T) {
			account := config.Account{Account: "A1", Home: "n1", Standby: []string{"n2"}, Addr: "127.0.0.1:1"}
			venue := config.Venue{Name: "BRK", Kind: registry.FIX, Accounts: []config.Account{account}}
			venue.Session.Reset.OnLogon = tc.resets
			n := &config.Node{Venues: []config.Venue{venue}}
			n.Node.ID = tc.self
			for _, id := range []string{"n1", "n2", "n3"} {
				n.Cluster.Peers = append(n.Cluster.Peers, config.Peer{ID: id, Addr: id})
			}
			dial := func(_ context.Context, _, addr string) (net.Conn, error) {
				if addr != tc.running {
					return nil, errors.New("connection refused")
				}
				conn, _ := net.Pipe()
				return conn, nil
			}
			report, err := Run(t.Context(), &config.File{Node: n}, Options{Data: t.TempDir(), Dial: dial, Order: tc.order})
			if err != nil || len(report.Checks) != 1 {
				t.Fatalf("report %v, error %v; want one step", report, err)
			}
			s := report.Checks[0]
			if got := s.Check + " " + s.Result + " " + s.Detail; !strings.HasPrefix(got, tc.want) {
				t.Errorf("the step is %q, want %q", got, tc.want)
			}
		})
	}
}

func TestHomeDoesNotLogOnOnceAStandbyMayHaveTraded(t *testing.T) {
	home := target{account: config.Account{Home: "n1", Standby: []string{"n2"}}}
	if home.whyNoLogon("n1", Expected{Opened: true}) == "" {
		t.Error("an account with a standby logs on")
	}
	home.account.Standby = nil
	if why := home.whyNoLogon("n1", Expected{Opened: true}); why != "" {
		t.Errorf("an account without standbys does not log on: %s", why)
	}
}
