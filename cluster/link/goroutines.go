package link

import (
	"errors"
	"fmt"
	"runtime/debug"
	"sync"
)

// errPanic wraps a panic in one of the link's goroutines.
var errPanic = errors.New("link: panic in a cluster networking goroutine")

// goroutineGroup starts and tracks all goroutines of a link and records their first failure.
type goroutineGroup struct {
	failed func() // called once, at the first failure

	mu    sync.Mutex
	ended bool
	err   error
	all   sync.WaitGroup
}

// start runs f in a new goroutine. It returns false if wait has been called.
func (c *goroutineGroup) start(f func()) bool {
	c.mu.Lock()
	if c.ended {
		c.mu.Unlock()
		return false
	}
	c.all.Add(1)
	c.mu.Unlock()
	go func() {
		defer c.all.Done()
		defer func() {
			if r := recover(); r != nil {
				c.fail(fmt.Errorf("%w: %v\n%s", errPanic, r, debug.Stack()))
			}
		}()
		f()
	}()
	return true
}

// fail records err if it is the first failure.
func (c *goroutineGroup) fail(err error) {
	c.mu.Lock()
	first := c.err == nil
	if first {
		c.err = err
	}
	c.mu.Unlock()
	if first {
		c.failed()
	}
}

// wait prevents new goroutines, waits for the running ones and returns the first failure. The
// caller must unblock them first.
func (c *goroutineGroup) wait() error {
	c.mu.Lock()
	c.ended = true
	c.mu.Unlock()
	c.all.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err
}
