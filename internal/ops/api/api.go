// Package api declares the responses of the admin API, for the server and for its clients.
//
// The JSON of a released response is permanent: its names, their order, and whether an empty field
// is omitted, null or []. Only add fields. A client may talk to an older node, so it must accept the
// zero value of every field, and to a newer one, so it prints JSON as it was received.
//
// To add a read, declare its response here and return it from a method of admin.Service. Add that
// method to control.Node, and a row with Server.get to control's route table. If another member may
// have the data, add a row to admin's routes: atAccount forwards to the owner of ?account=, and
// gather asks the owners of several accounts.
package api

// ErrorSchema identifies an Error.
const ErrorSchema = "failshut.error/1"

// Error is the body of a request that has failed, and a failed command's JSON output.
type Error struct {
	Schema       string  `json:"schema"`
	Code         string  `json:"code"`
	Message      string  `json:"message"`
	Exit         int     `json:"exit"`
	Where        *string `json:"where"`
	RetryAfterMS *int64  `json:"retry_after_ms"`
}

// Values are named values, such as those that a request changes.
type Values map[string]any

// Audit is embedded in responses whose fields do not show the previous state. It is not sent.
type Audit struct {
	Before any `json:"-"`
	After  any `json:"-"`
}

// Change implements control.Audited.
func (c Audit) Change() (before, after any) { return c.Before, c.After }

// Changed returns the Audit of a request that replaced before with after.
func Changed(before, after any) Audit { return Audit{before, after} }
