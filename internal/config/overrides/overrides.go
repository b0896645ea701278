// Package overrides stores the strategy parameters that operators set on a running node. They take
// precedence over those in the config file.
package overrides

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/storage/atomicfile"
)

const fileVersion = 2

// A file without shared parameters is written in version 1, which older releases read.
type file struct {
	Version int               `json:"version"`
	Params  map[string]string `json:"params"`           // a YAML mapping for each strategy name
	Shared  []string          `json:"shared,omitempty"` // the strategies whose parameters are the cluster's
}

// entry holds the overrides of one strategy.
type entry struct {
	text   string // the result of Join
	shared bool   // a copy of what the replicated log holds
}

// keepComment precedes the list that decides about the saved state. As a YAML comment, it is
// stored and replicated atomically with the overrides.
const keepComment = " # keep-state "

// Join returns the stored form of overrides. kept is the result of snapshots.NextKept, and may be
// empty.
func Join(text string, kept []string) string {
	if len(kept) == 0 {
		return text
	}
	return cmp.Or(text, "{}") + keepComment + strings.Join(kept, " ")
}

// Split undoes Join.
func Split(stored string) (text string, kept []string) {
	end := strings.LastIndex(stored, "}") + 1
	list, found := strings.CutPrefix(stored[end:], keepComment)
	if !found {
		return stored, nil
	}
	if stored[:end] != "{}" {
		text = stored[:end]
	}
	return text, strings.Fields(list)
}

// ErrInvalid means that a strategy does not accept the parameters.
var ErrInvalid = errors.New("invalid parameters")

// Store holds a node's overrides. It is safe for concurrent use, and only Update and Save wait
// for the disk. The zero value is an empty store in memory.
type Store struct {
	path    string
	writing sync.Mutex
	entries atomic.Pointer[map[string]entry]
}

// Open reads the file at path, if there is one. It fails if a strategy no longer accepts the
// overrides that were set on this node, and ignores those of other strategies. It does not check the
// cluster's, because only a running node can change them.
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
	if f.Version != fileVersion && f.Version != 1 || (f.Version == 1) != (len(f.Shared) == 0) {
		return fmt.Errorf("version is %d, want 1, or %d with a list of shared parameters", f.Version, fileVersion)
	}
	entries := map[string]entry{}
	for _, p := range strategies {
		text, ok := f.Params[p.Name]
		if !ok {
			continue
		}
		e := entry{text, slices.Contains(f.Shared, p.Name)}
		if text, kept := Split(text); !e.shared && (text != "" || kept == nil) {
			merged, err := Merge(p, "", text)
			if err != nil {
				return err
			}
			e.text = Join(merged, kept)
		}
		entries[p.Name] = e
	}
	s.entries.Store(&entries)
	return nil
}

// Of returns a strategy's overrides as one line of YAML, or "" if it has none.
func (s *Store) Of(strategy string) string {
	text, _ := Split(s.Stored(strategy))
	return text
}

// Stored returns a strategy's overrides in the form of Join.
func (s *Store) Stored(strategy string) string {
	if entries := s.entries.Load(); entries != nil {
		return (*entries)[strategy].text
	}
	return ""
}

// All returns the result of Stored for each strategy that has overrides.
func (s *Store) All() map[string]string {
	all := map[string]string{}
	for name, e := range with(s.entries.Load(), "", entry{}) {
		all[name] = e.text
	}
	return all
}

// ReadStored is like Store.All for the file at path, which need not exist. It validates no
// parameters.
func ReadStored(path string) (map[string]string, error) {
	var f file
	b, err := os.ReadFile(path) //nolint:gosec // in the data directory
	if err == nil {
		err = json.Unmarshal(b, &f)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the parameters set with `failshut strategy set` from %s: %w", path, err)
	}
	return f.Params, nil
}

// Effective returns the value of each parameter of p under the overrides in text.
func Effective(p nodeplan.StrategyPlan, text string) (map[string]string, error) {
	p, out := With(p, text), map[string]string{}
	user, err := p.Fresh()
	if err != nil {
		return out, err
	}
	for _, x := range config.ParamsInForce(p.Params, user) {
		out[x.Name] = x.Text
	}
	return out, nil
}

// Apply returns p with its current overrides.
func (s *Store) Apply(p nodeplan.StrategyPlan) nodeplan.StrategyPlan { return With(p, s.Of(p.Name)) }

// With returns p with the overrides in text.
func With(p nodeplan.StrategyPlan, text string) nodeplan.StrategyPlan {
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
		return user, readParams(all, user)
	}
	return p
}

// readParams is like config.ReadParams, but omits positions, because no operator has written the merged text.
func readParams(merged string, into any) error {
	err := config.ReadParams(merged, into)
	var mistakes config.Mistakes
	if !errors.As(err, &mistakes) {
		return err
	}
	var all []string
	for _, m := range mistakes {
		if all = append(all, m.Message); m.Suggestion != "" {
			all = append(all, m.Suggestion)
		}
	}
	return errors.New(strings.Join(all, "; "))
}

// Merge returns the overrides old with those in text added, if the strategy accepts the result.
func Merge(p nodeplan.StrategyPlan, old, text string) (string, error) {
	user, err := p.Fresh()
	if err != nil {
		return "", err
	}
	added := config.RawParams(text)
	if config.MergeParams(user, added) == "{}" {
		return "", fmt.Errorf("strategy %s: %w %q, want a YAML mapping such as {qty: 2}", p.Name, ErrInvalid, text)
	}
	merged := config.MergeParams(user, config.RawParams(old), added)
	if !config.RawParams(merged).Set() { // With would ignore it
		return "", fmt.Errorf("strategy %s: %w: %w", p.Name, ErrInvalid, readParams(merged, user))
	}
	if _, err := With(p, merged).Fresh(); err != nil {
		return "", fmt.Errorf("strategy %s: %w: %w", p.Name, ErrInvalid, err)
	}
	return merged, nil
}

// Update replaces a strategy's stored overrides with the result of change, and saves them. After an error,
// the running node's are unchanged.
func (s *Store) Update(strategy string, change func(before string) (string, error)) (before, after string, err error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	before = s.Stored(strategy)
	if after, err = change(before); err != nil {
		return before, before, err
	}
	return before, after, s.save(strategy, after)
}

func (s *Store) save(strategy, text string) error {
	if err := s.write(with(s.entries.Load(), strategy, entry{text: text})); err != nil {
		return fmt.Errorf("save the parameters of strategy %s: %w", strategy, err)
	}
	s.swap(strategy, entry{text: text})
	return nil
}

// Share replaces a strategy's overrides with the cluster's, without validating them. If that changed
// anything, the caller should call Save.
func (s *Store) Share(strategy, text string) (before string, changed bool) {
	e := entry{text, text != ""}
	old := s.swap(strategy, e)
	return old.text, old != e
}

// Save writes the current overrides to the file.
func (s *Store) Save() error {
	s.writing.Lock()
	defer s.writing.Unlock()
	return s.write(with(s.entries.Load(), "", entry{}))
}

func (s *Store) swap(strategy string, e entry) (old entry) {
	for {
		before := s.entries.Load()
		if before != nil {
			old = (*before)[strategy]
		}
		if after := with(before, strategy, e); old == e || s.entries.CompareAndSwap(before, &after) {
			return old
		}
	}
}

// with returns a copy of entries, which may be nil, in which the strategy has e.
func with(entries *map[string]entry, strategy string, e entry) map[string]entry {
	out := map[string]entry{}
	if entries != nil {
		maps.Copy(out, *entries)
	}
	if out[strategy] = e; e.text == "" {
		delete(out, strategy)
	}
	return out
}

func (s *Store) write(entries map[string]entry) error {
	if s.path == "" {
		return nil
	}
	f := file{Version: 1, Params: map[string]string{}}
	for _, name := range slices.Sorted(maps.Keys(entries)) {
		if f.Params[name] = entries[name].text; entries[name].shared {
			f.Version, f.Shared = fileVersion, append(f.Shared, name)
		}
	}
	b, err := json.MarshalIndent(f, "", "  ")
	if err != nil {
		return err
	}
	dir := filepath.Dir(s.path)
	if err := errors.Join(os.MkdirAll(dir, 0o700), atomicfile.SyncDir(filepath.Dir(dir))); err != nil {
		return err
	}
	return atomicfile.Write(s.path, append(b, '\n'))
}
