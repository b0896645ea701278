package node

import "github.com/failshut/failshut/internal/util/holdings"

// holdings describes the copy, or returns false while that is being loaded or updated. The owner's
// records keep arriving meanwhile.
func (h *hotState) holdings() (holdings.Account, bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := h.current
	if r == nil || r.busy || r.state == nil {
		return holdings.Account{}, false
	}
	r.busy = true
	h.mu.Unlock()
	all := holdings.Of(r.state)
	h.mu.Lock()
	r.busy = false
	return all[0], true
}
