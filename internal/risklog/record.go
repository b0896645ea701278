package risklog

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

const (
	group = "decisions" // what every file of such a log says that it is

	recordVersion = 2 // version 1 lacks the fields rules, status and venue_full of a case
	kindRefusal   = journal.KindFirst
	kindMode      = journal.KindFirst + 1
	kindLost      = journal.KindFirst + 2 // the log ended before there was another record to say so
)

// Refusal is one no of a gate, as the log keeps it.
type Refusal struct {
	At       market.Timestamp `json:"at"`
	Account  market.Account   `json:"account"`
	Strategy string           `json:"strategy"`
	Order    market.ClOrdID   `json:"order"`
	Code     risk.Code        `json:"code"`
	Why      risk.Code        `json:"why,omitempty"` // of SHUT: the first cause
	Scope    *risk.Scope      `json:"scope"`         // null where the order itself is at fault
	Value    string           `json:"value"`         // what was found
	Limit    string           `json:"limit"`         // what was wanted
	Epoch    uint64           `json:"epoch"`         // of modes
	Lost     uint64           `json:"lost"`          // records that are missing ahead of this one
	Input    string           `json:"input"`         // SHA-256 of the bytes of Case
	Case     json.RawMessage  `json:"case"`          // a risk.Case: all that it rests on
}

// Mode is a change of what may leave in a scope.
type Mode struct {
	At    market.Timestamp `json:"at"`
	Scope risk.Scope       `json:"scope"`
	From  risk.Mode        `json:"from"`
	To    risk.Mode        `json:"to"`
	Why   risk.Code        `json:"why,omitempty"`
	Lost  uint64           `json:"lost"`
}

// lost says how many records are missing.
type lost struct {
	Lost uint64 `json:"lost"`
}

// refusalOf makes the record of a refusal.
func refusalOf(no risk.Refusal, c *risk.Case) (Refusal, error) {
	body, err := json.Marshal(c)
	if err != nil {
		return Refusal{}, err
	}
	r := Refusal{
		At: c.At, Account: c.Account, Strategy: c.Order.Strategy, Order: c.Order.ID, Code: no.Code, Why: no.Why, Value: no.Value, Limit: no.Limit,
		Epoch: c.Epoch, Input: hash(body), Case: body,
	}
	if no.Scope != (risk.Scope{}) {
		r.Scope = &no.Scope
	}
	return r, nil
}

// Ruling is what has to come out again: code, cause and scope.
func (r *Refusal) Ruling() risk.Refusal {
	no := risk.Refusal{Code: r.Code, Why: r.Why}
	if r.Scope != nil {
		no.Scope = *r.Scope
	}
	return no
}

func hash(body []byte) string {
	sum := sha256.Sum256(body)
	return hex.EncodeToString(sum[:])
}

// encode writes a record as it is read: quotes of a name stay what they are.
func encode(v any) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err := e.Encode(v)
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), err
}
