package resilience

import (
	"errors"
	"fmt"
)

// FailMode states whether trading continues when a dependency is unavailable. The zero value is
// invalid, so it must be chosen explicitly.
type FailMode uint8

// The fail modes.
const (
	Closed FailMode = iota + 1 // fail closed: operations that need the dependency stop
	Open                       // fail open: trading continues without it
)

// String returns "closed" or "open" for a valid mode.
func (m FailMode) String() string {
	switch m {
	case Closed:
		return "closed"
	case Open:
		return "open"
	default:
		return fmt.Sprintf("FailMode(%d)", m)
	}
}

// Dependency declares an external service, its fail mode and the policies for calling it.
type Dependency struct {
	Name     string
	FailMode FailMode
	Why      string // human-readable justification for FailMode; required
	// These policies are optional. Nil disables a policy.
	Retry    *Backoff
	Breaker  *BreakerConfig
	Budget   *BudgetConfig
	Bulkhead *BulkheadConfig
}

// Validate returns an error listing every invalid setting, or nil.
func (d Dependency) Validate() error {
	var errs []error
	if d.Name == "" {
		errs = append(errs, errors.New("the dependency has no name; set its Name field"))
	}
	if d.FailMode != Closed && d.FailMode != Open {
		errs = append(errs, fmt.Errorf("fail mode = %s, want closed or open (block or allow work when the dependency fails)", d.FailMode))
	}
	if d.Why == "" {
		errs = append(errs, errors.New("the dependency's Why field is empty, want the reason for its fail mode"))
	}
	if d.Retry != nil {
		errs = append(errs, d.Retry.Validate())
	}
	if d.Breaker != nil {
		errs = append(errs, d.Breaker.Validate())
	}
	if d.Budget != nil {
		errs = append(errs, d.Budget.Validate())
	}
	if d.Bulkhead != nil {
		errs = append(errs, d.Bulkhead.Validate())
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("dependency %q: %w", d.Name, err)
	}
	return nil
}
