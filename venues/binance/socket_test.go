package binance

import (
	"io"
	"net/http"
	"testing"

	"github.com/failshut/failshut/venues/binance/binancetest"
)

func TestRefusedHandshakeGivesBinancesReason(t *testing.T) {
	withMock(t, binancetest.Config{}, func(t *testing.T, f *fixture) {
		f.serveSocket(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusUnavailableForLegalReasons)
			_, _ = io.WriteString(w, `{"code":0,"msg":"Service unavailable from a restricted location"}`)
		})
		_, err := f.tryLogon()
		wantError(t, err, "restricted location (status 451)")
	})
}
