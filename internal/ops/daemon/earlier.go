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
	return redeploy.Earlier{Manifests: manifests, Holds: func(i market.Instrument) bool {
		held, err := read()
		return err != nil || redeploy.Holds(held, i)
	}}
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
	text, _ := json.Marshal(storedNames{namesVersion, names}) // it has only strings
	name := filepath.Join(dir, namesFile)
	err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), atomicfile.SyncDir(dir))
	if err == nil {
		err = atomicfile.Write(name, text)
	}
	if err != nil {
		log.Warn("failed to save the names of renamed strategies; keep renamed_from in the file",
			"event", "deploy", "err", err)
	}
}
