package crashlog

import (
	"encoding/json"
	"os"
	"path/filepath"

	"github.com/failshut/failshut/internal/util/deaths"
)

const (
	constructorsFile    = "constructors.json"
	constructorsVersion = 1
)

// Constructors finds the strategy constructors that end the process. They run before a node can count
// its deaths, so each call is recorded in the data directory until it returns. The file is not synced,
// and errors are ignored: without the file, every constructor is called.
type Constructors struct {
	file   string
	stored storedCalls
}

type storedCalls struct {
	Version    int            `json:"version"`
	Unreturned map[string]int `json:"unreturned"` // consecutive calls, by the name of the definition
}

// WatchConstructors reads the calls that earlier processes have left in dir.
func WatchConstructors(dir string) *Constructors {
	c := &Constructors{file: filepath.Join(dir, constructorsFile)}
	text, _ := os.ReadFile(c.file)
	if json.Unmarshal(text, &c.stored) != nil || c.stored.Version != constructorsVersion || c.stored.Unreturned == nil {
		c.stored = storedCalls{constructorsVersion, map[string]int{}}
	}
	return c
}

// Try calls construct and returns true, unless that has ended deaths.Limit processes in a row.
func (c *Constructors) Try(name string, construct func()) bool {
	if c.stored.Unreturned[name] >= deaths.Limit {
		return false
	}
	c.stored.Unreturned[name]++
	c.save()
	construct()
	delete(c.stored.Unreturned, name)
	c.save()
	return true
}

// Reset makes the next process try every constructor again, because it may have been fixed.
func (c *Constructors) Reset() { _ = os.Remove(c.file) }

func (c *Constructors) save() {
	text, _ := json.Marshal(c.stored) // the type always encodes
	_ = os.WriteFile(c.file, text, 0o600)
}
