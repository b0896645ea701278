package binance

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/util/venueaccount"
	"github.com/failshut/failshut/venues"
)

// Error codes that get special handling.
const (
	codeUnauthorized   = -1002
	codeFilter         = -1013
	codeComposition    = -1014
	codeTooManyOrders  = -1015
	codeOverflow       = -1018
	codeUnsupported    = -1020
	codeTimestamp      = -1021
	codeSignature      = -1022
	codeBadSymbol      = -1121
	codeOrderRejected  = -2010
	codeCancelRejected = -2011
	codeNoOrder        = -2013
	codeKeyFormat      = -2014
	codeKeyRejected    = -2015
	codeArchived       = -2026
	codeOtherClientID  = -2039
	codeNoReference    = -2043
)

// apiError is an error response.
type apiError struct {
	status        int // as in HTTP
	code          int // 0 if the response has none
	msg           string
	retryAfter    time.Duration
	besideSession bool // from another connection, while the session's socket is open
}

func (e *apiError) Error() string {
	switch {
	case e.code == codeKeyRejected:
		return fmt.Sprintf("%s (status %d, code %d; check api_key and environment, enable Spot trading for the key, and allow this IP address)",
			e.msg, e.status, e.code)
	case e.code != 0:
		return fmt.Sprintf("%s (status %d, code %d)", e.msg, e.status, e.code)
	case e.msg != "": // as in the refusal of a restricted location
		return fmt.Sprintf("%s (status %d)", e.msg, e.status)
	}
	return fmt.Sprintf("status %d", e.status)
}

// Unwrap returns the error that makes the session act, if any.
func (e *apiError) Unwrap() error {
	switch {
	case e.code == codeTooManyOrders:
		return nil
	case e.status == http.StatusTooManyRequests || e.status == http.StatusTeapot:
		return &venues.RateLimitError{RetryAfter: e.retryAfter}
	case e.status == http.StatusForbidden && !e.besideSession: // the firewall; cancels may still pass over the socket
		return &venues.RateLimitError{RetryAfter: e.retryAfter}
	case !e.hadNoEffect():
		return nil
	case e.code == codeUnauthorized, e.code == codeSignature, e.code == codeKeyFormat, e.code == codeKeyRejected:
		return venues.ErrCredentials
	case e.code == codeTimestamp:
		return venues.ErrClock
	case e.code == codeNoOrder || e.code == codeArchived:
		return venues.ErrNotFound
	}
	return e.refusal()
}

// refusal returns the cause of a rejected order, if the session knows that kind.
func (e *apiError) refusal() error {
	says := func(text string) bool { return strings.Contains(e.msg, text) }
	switch {
	case says("PERCENT_PRICE"):
		return venues.ErrPriceBand
	case says("would trigger immediately"):
		return venues.ErrStopReached
	case says("insufficient balance"):
		return venueaccount.ErrFunds
	case slices.ContainsFunc(listedCauses, says), e.code == codeFilter && says("Market is closed"):
		return venues.ErrTerms
	}
	return nil
}

// listedCauses holds parts of the rejections whose cause a new listing can reveal. ErrTerms delays exits
// too, so the filters that count the account's orders or position are left out.
var listedCauses = []string{
	"PRICE_FILTER", "LOT_SIZE", "NOTIONAL", maxAssetFilter,
	"self-trade prevention mode", "not supported for this symbol", "for this account",
}

// hadNoEffect reports whether the response is documented to mean that the request was not carried
// out. After any other response, an order may exist.
func (e *apiError) hadNoEffect() bool {
	switch {
	case e.status == http.StatusTooManyRequests || e.status == http.StatusTeapot:
		return e.code != 0 // a bare status may be a proxy's
	case e.status != http.StatusBadRequest && e.status != http.StatusUnauthorized:
		return false
	}
	switch e.code {
	case codeOrderRejected: // a duplicate means that an order with this ID is open
		return !strings.Contains(strings.ToLower(e.msg), "duplicate")
	case codeUnauthorized, codeFilter, codeTooManyOrders, codeTimestamp, codeSignature, codeCancelRejected,
		codeNoOrder, codeKeyFormat, codeKeyRejected, codeArchived, codeOtherClientID,
		codeComposition, codeOverflow, codeUnsupported:
		return true
	}
	return e.code <= -1100 && e.code > -1300 // invalid parameters
}

func hasStatus(err error, status int) bool {
	e, ok := errors.AsType[*apiError](err)
	return ok && e.status == status
}

func hasCode(err error, code int) bool {
	e, ok := errors.AsType[*apiError](err)
	return ok && e.code == code && e.hadNoEffect()
}

// isUnknownOrder reports whether a cancel found no open order. The order may have been filled.
func isUnknownOrder(err error) bool {
	return hasCode(err, codeCancelRejected) && strings.Contains(err.Error(), "Unknown order")
}

// isAPIDisabled reports whether the account may not trade through the API that answered, REST or WebSocket.
func isAPIDisabled(err error) bool {
	e, ok := errors.AsType[*apiError](err)
	return ok && strings.Contains(e.msg, "API trading is not enabled")
}

var errUnsent = errors.New("not sent")

// unsent marks err as the reason that no byte of a request was written.
func unsent(err error) error { return fmt.Errorf("%w: %w", errUnsent, err) }

// resultOf classifies the error of an order or cancel.
func resultOf(err error) venues.Result {
	e, answered := errors.AsType[*apiError](err)
	switch {
	case err == nil:
		return venues.Taken
	case errors.Is(err, errUnsent):
		return venues.Unsent
	case answered && e.hadNoEffect():
		return venues.Refused
	}
	return venues.Unknown
}

// redactedError replaces the text of an error, which may quote what a server sent.
type redactedError struct {
	text  string
	cause error
}

func (e *redactedError) Error() string { return e.text }
func (e *redactedError) Unwrap() error { return e.cause }
