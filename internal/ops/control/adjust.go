package control

import "strings"

// AdjustRequest changes a position without an order. It has either Qty and Price, or Split.
type AdjustRequest struct {
	ID       string `json:"id"` // the operator's reference; an account applies each ID once
	Account  string `json:"account"`
	Symbol   string `json:"symbol"`
	Strategy string `json:"strategy"`
	Qty      string `json:"qty"`
	Price    string `json:"price"`
	Mark     string `json:"mark"`
	Split    string `json:"split"` // NEW:OLD
	Reason   string `json:"reason"`
	By       string `json:"by"`

	// EndBrackets ends the symbol's brackets before a split, which is otherwise refused.
	EndBrackets bool `json:"end_brackets,omitempty"`

	Who string `json:"-"`
}

func (r *AdjustRequest) bind(m mutation) error {
	r.Who = m.id.name
	if strings.TrimSpace(r.Reason) == "" {
		return Precondition("NO_REASON", "a position adjustment requires a reason")
	}
	return nil
}
