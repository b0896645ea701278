package alpaca

import (
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/venues"
)

func TestEndpointsAndProduction(t *testing.T) {
	const paper, live = "paper-api.alpaca.markets", "api.alpaca.markets"
	for _, c := range []struct {
		options      Options
		rest, stream string
		production   bool
	}{
		{Options{}, "https://" + paper, "wss://" + paper + "/stream", false},
		{Options{Environment: "live"}, "https://" + live, "wss://" + live + "/stream", true},
		{Options{RESTURL: "http://127.0.0.1:9/"}, "http://127.0.0.1:9", "ws://127.0.0.1:9/stream", false},
		{Options{RESTURL: "http://[::1]:9", Environment: "live"}, "http://[::1]:9", "ws://[::1]:9/stream", true},
		{Options{RESTURL: "https://" + live, Environment: "paper"}, "https://" + live, "wss://" + live + "/stream", true},
		{Options{StreamURL: "wss://" + paper + ".example/stream"}, "https://" + paper, "wss://" + paper + ".example/stream", true},
	} {
		o := &c.options
		if err := o.Validate(); err != nil || o.restURL() != c.rest || o.streamURL() != c.stream || o.Traits().Production != c.production {
			t.Errorf("%+v: %s, %s, production %t, error %v", *o, o.restURL(), o.streamURL(), o.Traits().Production, err)
		}
	}
}

func TestTraits(t *testing.T) {
	traits := Adapter().New().Traits()
	if traits.Validate() != nil || traits.Fence != venues.FenceOperator || traits.AbsentAfter != 0 || traits.Limits[0].Max != 200 {
		t.Errorf("default traits = %+v", traits)
	}
	traits = (&Options{AbsentAfter: time.Hour, RequestsPerMinute: 1000}).Traits()
	if limit := traits.Limits[0]; traits.AbsentAfter != time.Hour || limit.Max != 1000 || limit.Reserve != 200 {
		t.Errorf("configured traits = %+v", traits)
	}
}

func TestInvalidOptionsAreNamed(t *testing.T) {
	for want, o := range map[string]Options{
		`environment is "prod"`:                       {Environment: "prod"},
		"key_id: not a secret reference":              {KeyID: venues.Secret{File: "a", Env: "B"}},
		"rest_url would send the API key unencrypted": {RESTURL: "http://broker.example"},
		"rest_url has a user name":                    {RESTURL: "https://me:hush@broker.example"},
		"rest_url ends in /v2":                        {RESTURL: "https://broker.example/v2/"},
		"rest_url is invalid":                         {RESTURL: "x"},
		"stream_url is invalid":                       {StreamURL: "https://broker.example"},
		"requests_per_minute is -1":                   {RequestsPerMinute: -1},
		"absent_after is 5s":                          {AbsentAfter: 5 * time.Second},
	} {
		if err := o.Validate(); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("error = %v, want %q", err, want)
		}
	}
}
