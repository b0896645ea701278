package daemon

import (
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"sync"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/node/redeploy"
	"github.com/failshut/failshut/internal/storage/atomicfile"
	"github.com/failshut/failshut/market"
)

// readEarlier returns what the journal in dir says about earlier config files. Damage is left to
// the start of the journal, which reports it.
func readEarlier(disk journal.FS, dir string, log *slog.Logger) redeploy.Earlier {
	manifests, err := redeploy.ReadManifests(disk, dir)
	if err != nil {
		log.Warn("cannot read which strategies and instruments ran before", "event", "deploy", "err", err)
	}
	read := sync.OnceValues(func() ([]redeploy.Held, error) { return redeploy.Read(journal.ReplayDir(disk, dir), nil) })
	return redeploy.Earlier{
		Manifests: manifests,
		Holds: func(i market.Instrument) bool {
			held, err := read()
			return err != nil || redeploy.Holds(held, i)
		},
		Accounts: func() []redeploy.Held {
			held, _ := read() // no account opens on a damaged journal
			return held
		},
	}
}

// namesFile has the value of redeploy.Earlier.Names. It exists only once a strategy has been
// renamed. It is in the directory of snapshots, so that backups include it.
const namesFile = "snapshots/names.json"

const namesVersion = 1

type storedNames struct {
	Version int               `json:"version"`
	Names   map[string]string `json:"names"`
}

// readNames returns nil if the file is missing or damaged.
func readNames(dir string) map[string]string {
	var f storedNames
	text, err := os.ReadFile(filepath.Join(dir, namesFile))
	if err != nil || json.Unmarshal(text, &f) != nil || f.Version != namesVersion {
		return nil
	}
	return f.Names
}

// saveNames records the aliases in force. It keeps the earlier ones of the same strategies, which
// renamed_from may still name.
func saveNames(dir string, aliases map[string]string, log *slog.Logger) {
	before := readNames(dir)
	names := map[string]string{}
	for alias, stored := range before {
		if aliases[stored] != "" {
			names[alias] = stored
		}
	}
	for stored, alias := range aliases {
		names[alias] = stored
		log.Info("a renamed strategy keeps its first name in logs, metrics and files",
			"event", "deploy", "strategy", stored, "name", alias)
	}
	if maps.Equal(before, names) {
		return
	}
	if err := writeNames(dir, names); err != nil {
		log.Warn("failed to save the names of renamed strategies; keep renamed_from in the file",
			"event", "deploy", "err", err)
	}
}

func writeNames(dir string, names map[string]string) error {
	text, _ := json.Marshal(storedNames{namesVersion, names}) // it has only strings
	name := filepath.Join(dir, namesFile)
	if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), atomicfile.SyncDir(dir)); err != nil {
		return err
	}
	return atomicfile.Write(name, text)
}

// OpenNames reads the names of renamed strategies in a data directory.
func OpenNames(dir string) node.NameStore { return nameStore{dir, readNames(dir)} }

type nameStore struct {
	dir     string
	atStart map[string]string
}

func (s nameStore) AtStart() map[string]string { return s.atStart }

func (s nameStore) Add(names map[string]string) error {
	all := map[string]string{}
	maps.Copy(all, readNames(s.dir))
	maps.Copy(all, names)
	return writeNames(s.dir, all)
}
