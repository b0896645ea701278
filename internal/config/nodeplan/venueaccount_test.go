package nodeplan

import (
	"os"
	"testing"

	"github.com/goccy/go-yaml"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/wire/fixsession"
)

func TestAccountIDsOfTheExampleBrokers(t *testing.T) {
	for broker, want := range map[string]string{
		"alpaca":            "", // tag 1
		"binance":           "", // the key that signs the logon
		"coinbase-exchange": "",
		"kraken":            "", // a hook signs the logon; the CompID belongs to the firm
		"ctrader":           "demo.SENDER.12345",
		"lmax":              "SENDER",
		"saxo":              "ACCOUNT_ID", // PartyRole 38, after the client's entry
	} {
		text, err := os.ReadFile("../../../examples/brokers/" + broker + ".yaml")
		if err != nil {
			t.Fatal(err)
		}
		var file struct {
			Venues []struct {
				Kind     string
				Accounts []struct{ Sender string }
				Session  struct {
					Omit   []fixsession.Omission
					Groups []fixsession.Group
					Sign   struct{ Method string }
					Hook   fixsession.HookKeys
				}
			}
		}
		if err := yaml.Unmarshal(text, &file); err != nil {
			t.Fatal(err)
		}
		from := file.Venues[0]
		v := config.Venue{Kind: from.Kind}
		v.Session.Omit = from.Session.Omit
		v.Session.Groups = from.Session.Groups
		v.Session.Sign.Method = from.Session.Sign.Method
		v.Session.Hook = from.Session.Hook
		if got := VenueAccountOf(v, config.Account{Sender: from.Accounts[0].Sender}).ID; got != want {
			t.Errorf("%s: account ID %q, want %q", broker, got, want)
		}
	}
}
