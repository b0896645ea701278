// Package orderstatus translates a venue's names for the status of an order.
package orderstatus

import (
	"fmt"
	"regexp"

	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/venues"
)

// Names holds the statuses that a venue documents.
type Names map[string]orders.Status

var wellFormed = regexp.MustCompile(`^[A-Za-z_]{1,32}$`)

// Set gives o the status with the given name. Venues add statuses, and an error for one order would
// fail the whole list, and so hold every exit of the account. An unknown name therefore only sets
// [venues.Order.UnknownStatus], with a warning.
func (n Names) Set(env venues.Env, o *venues.Order, name string) error {
	if status, known := n[name]; known {
		o.Status = status
		return nil
	}
	if !wellFormed.MatchString(name) {
		return fmt.Errorf("invalid status %q", name)
	}
	if env.Log != nil {
		env.Log.Warn("unknown order status; the order counts as open while the venue lists it",
			"event", "venue", "venue", env.Venue, "account", env.Account, "status", name)
	}
	o.Status = orders.StatusNew
	o.UnknownStatus = name
	return nil
}
