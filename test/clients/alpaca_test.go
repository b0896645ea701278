//go:build linux

package clients_test

import (
	"fmt"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/failshut/failshut/venues/alpaca/alpacatest"
	"github.com/failshut/failshut/venues/venuetest"
)

func TestAlpacaSDKTradesOnMock(t *testing.T) {
	requireClients(t)
	x, err := venuetest.NewExchange(alpacatest.ExchangeConfig())
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(alpacatest.New(x))
	defer server.Close()
	runClient(t, "alpaca", map[string]string{
		"REST_URL": server.URL, "STREAM_URL": "ws://" + server.Listener.Addr().String() + "/stream",
		"KEY_ID": alpacatest.KeyID, "SECRET_KEY": alpacatest.SecretKey,
	})
	var got []string
	for _, o := range x.State().Orders {
		got = append(got, fmt.Sprint(o.ClientID, " ", o.Type, " filled ", o.Cum, " open ", o.Leaves()))
	}
	if want := []string{"resting limit filled 0 open 0", "short market filled 3 open 0", "stop stop filled 0 open 0"}; !slices.Equal(got, want) {
		t.Errorf("the exchange has the orders %q, want %q", got, want)
	}
}
