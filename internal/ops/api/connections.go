package api

import "github.com/failshut/failshut/market"

// SessionReset confirms that a reset was requested. It takes effect at the next logon.
type SessionReset struct {
	Schema      string         `json:"schema"`
	Account     market.Account `json:"account"`
	Session     string         `json:"session"`
	RequestedBy string         `json:"requested_by"`
	Audit
}

// FeedRetry confirms that the feed was asked to reconnect.
type FeedRetry struct {
	Schema      string `json:"schema"`
	RequestedBy string `json:"requested_by"`
	Audit
}
