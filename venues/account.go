package venues

import (
	"context"
	"fmt"
	"time"
)

// AccountReader is implemented by a [Conn] whose venue describes the account that a key belongs to.
// With it, a node notices a key of another account than its journal's.
type AccountReader interface {
	// Account describes the account. It is charged as OpSettings.
	Account(ctx context.Context) (AccountInfo, error)
}

// AccountInfo describes an account at a venue.
type AccountInfo struct {
	// ID is the same for all keys of the account, and is no secret. Journals store it, so its form
	// must never change. It is empty if the venue gives none.
	ID string
	// Restrictions says in one phrase each why the account cannot trade. `failshut venue check`
	// shows them.
	Restrictions []string
}

// accountWithin bounds the request for the account during a logon, which cancels wait for.
const accountWithin = 2 * time.Second

// verifyAccount returns an error if Config.VerifyAccount rejects the account. It asks the venue
// until that has answered on this connection.
func (c *connection) verifyAccount(timeout time.Duration) error {
	if c.accountRead || c.s.cfg.VerifyAccount == nil {
		return nil
	}
	var info AccountInfo
	var err error
	if reader, ok := c.venue.(AccountReader); ok {
		err = c.callWithin(timeout, OpSettings, func(ctx context.Context) error {
			read, err := reader.Account(ctx)
			if err == nil {
				info = read
			}
			return err
		})
	}
	c.accountRead = err == nil
	c.warn("cannot read the account's ID", err)
	if err := c.ctx.Err(); err != nil {
		return err
	}
	if err := c.s.cfg.VerifyAccount(info.ID); err != nil {
		return fmt.Errorf("verify the account: %w", err)
	}
	return nil
}

// reverifyAccount ends the connection if the ID that the logon could not read is another account's.
func (c *connection) reverifyAccount() {
	if err := c.verifyAccount(c.s.traits.Timeout); err != nil {
		c.locked(func() { c.abort(err) })
	}
}
