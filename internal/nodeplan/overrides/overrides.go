// Package overrides stores the strategy parameters that operators set on a running node. They take
// precedence over those in the config file.
package overrides

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/failshut/failshut/internal/atomicfile"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/nodeplan"
)

const fileVersion = 1

type file struct {
	Version int               `json:"version"`
	Params  map[string]string `json:"params"` // a YAML mapping for each strategy name
}

// ErrInvalid means that a strategy does not accept the parameters.
var ErrInvalid = errors.New("invalid parameters")

// Store holds a node's overrides. It is safe for concurrent use, and only Set and Clear wait for
// the disk. The zero value is an empty store in memory.
type Store struct {
	path    string
	writing sync.Mutex
	texts   atomic.Pointer[map[string]string]
}

// Open reads the file at path, if there is one. It fails if a strategy no longer accepts its
// overrides, and ignores those of other strategies.
func Open(path string, strategies []nodeplan.StrategyPlan) (*Store, error) {
	s := &Store{path: path}
	b, err := os.ReadFile(path) //nolint:gosec // in the data directory
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	}
	if err == nil {
		err = s.load(b, strategies)
	}
	if err != nil {
		return nil, fmt.Errorf("read the parameters set with `failshut strategy set` from %s: %w; correct the file, or delete it to use only the config file", path, err)
	}
	return s, nil
}

func (s *Store) load(b []byte, strategies []nodeplan.StrategyPlan) error {
	var f file
	if err := json.Unmarshal(b, &f); err != nil {
		return err
	}
	if f.Version != fileVersion {
		return fmt.Errorf("version is %d, want %d", f.Version, fileVersion)
	}
	texts := map[string]string{}
	for _, p := range strategies {
		text, ok := f.Params[p.Name]
		if !ok {
			continue
		}
		var err error
		if texts[p.Name], err = merge(p, "", text); err != nil {
			return err
		}
	}
	s.texts.Store(&texts)
	return nil
}

// Of returns a strategy's overrides as one line of YAML, or "" if it has none.
func (s *Store) Of(strategy string) string {
	if texts := s.texts.Load(); texts != nil {
		return (*texts)[strategy]
	}
	return ""
}

// Apply returns p with its current overrides.
func (s *Store) Apply(p nodeplan.StrategyPlan) nodeplan.StrategyPlan { return apply(p, s.Of(p.Name)) }

func apply(p nodeplan.StrategyPlan, text string) nodeplan.StrategyPlan {
	if text == "" {
		return p
	}
	fresh := p.Fresh
	user, err := fresh()
	if err != nil {
		return p // its Fresh reports the error
	}
	all := config.MergeParams(user, p.Params, config.RawParams(text))
	p.Params = config.RawParams(all)
	p.Fresh = func() (any, error) {
		user, err := fresh()
		if err != nil {
			return nil, err
		}
		return user, config.ReadParams(all, user)
	}
	return p
}

// merge returns the overrides old with those in text added, if the strategy accepts the result.
func merge(p nodeplan.StrategyPlan, old, text string) (string, error) {
	user, err := p.Fresh()
	if err != nil {
		return "", err
	}
	added := config.RawParams(text)
	if config.MergeParams(user, added) == "{}" {
		return "", fmt.Errorf("strategy %s: %w %q, want a YAML mapping such as {qty: 2}", p.Name, ErrInvalid, text)
	}
	merged := config.MergeParams(user, config.RawParams(old), added)
	if !config.RawParams(merged).Set() { // apply would ignore it
		return "", fmt.Errorf("strategy %s: %w: %w", p.Name, ErrInvalid, config.ReadParams(merged, user))
	}
	if _, err := apply(p, merged).Fresh(); err != nil {
		return "", fmt.Errorf("strategy %s: %w: %w", p.Name, ErrInvalid, err)
	}
	return merged, nil
}

// Set validates the YAML mapping in text, adds it to the strategy's overrides and saves them. It
// returns the overrides before and after. After an error, the running node's are unchanged.
func (s *Store) Set(p nodeplan.StrategyPlan, text string) (before, after string, err error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	before = s.Of(p.Name)
	if after, err = merge(p, before, text); err != nil {
		return before, before, err
	}
	return before, after, s.save(p.Name, after)
}

// Clear removes a strategy's overrides and returns them.
func (s *Store) Clear(strategy string) (before string, err error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	return s.Of(strategy), s.save(strategy, "")
}

func (s *Store) save(strategy, text string) error {
	texts := map[string]string{}
	if old := s.texts.Load(); old != nil {
		maps.Copy(texts, *old)
	}
	if texts[strategy] = text; text == "" {
		delete(texts, strategy)
	}
	if s.path != "" {
		if err := write(s.path, file{fileVersion, texts}); err != nil {
			return fmt.Errorf("save the parameters of strategy %s: %w", strategy, err)
		}
	}
	s.texts.Store(&texts)
	return nil
}

func write(path string, f file) error {
	b, err := json.MarshalIndent(f, "", "  ")
	if err != nil {
		return err
	}
	dir := filepath.Dir(path)
	if err := errors.Join(os.MkdirAll(dir, 0o700), atomicfile.SyncDir(filepath.Dir(dir))); err != nil {
		return err
	}
	return atomicfile.Write(path, append(b, '\n'))
}
