package formats

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// sources returns the product's Go files by path, without tests.
func sources(t *testing.T) map[string]string {
	t.Helper()
	root, files := os.DirFS("../../.."), map[string]string{}
	err := fs.WalkDir(root, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case name == "internal/testing", d.IsDir() && name != "." && strings.ContainsAny(d.Name()[:1], "._"): // as go build does
			return fs.SkipDir
		case filepath.Ext(name) != ".go", strings.HasSuffix(name, "_test.go"):
			return nil
		}
		text, err := fs.ReadFile(root, name)
		files[name] = string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func compare(t *testing.T, listed map[string]int, found map[string]string) {
	t.Helper()
	for name, version := range found {
		if strconv.Itoa(listed[name]) != version {
			t.Errorf("formats.go needs the entry %q: %s", name, version)
		}
	}
	for name := range listed {
		if found[name] == "" {
			t.Errorf("%s is listed but not in the source", name)
		}
	}
}

func TestSchemasMatchSource(t *testing.T) {
	schema, found := regexp.MustCompile(`"(failshut\.[a-z._]+)/(\d+)`), map[string]string{}
	for _, text := range sources(t) {
		for _, m := range schema.FindAllStringSubmatch(text, -1) {
			found[m[1]] = max(found[m[1]], m[2])
		}
	}
	compare(t, Schemas, found)
}

func TestStoredVersionsMatchSource(t *testing.T) {
	definitions := map[string]struct{ name, prefix string }{
		"internal/ops/audit/record.go":         {"audit_record", `recordVersion += `},
		"internal/ops/backup/archive.go":       {"backup", `historyVersion += `},
		"internal/ops/backup/takeovers.go":     {"restored_accounts", `originVersion += `},
		"internal/ops/daemon/earlier.go":       {"strategy_names", `namesVersion += `},
		"internal/ops/daemon/savedterms.go":    {"instrument_terms", `termsVersion += `},
		"internal/ops/daemon/settingsfile.go":  {"settings", `settingsVersion += `},
		"internal/ops/notify/stream.go":        {"notifications", `recordVersion += `},
		"internal/ops/tokens/registry.go":      {"tokens", `formatVersion += `},
		"internal/ops/pnl/recorder.go":         {"pnl_curves", `fileVersion += `},
		"internal/ops/slo/historyfile.go":      {"slo_history", `historyVersion += `},
		"internal/storage/runlog/format.go":    {"strategy_run", `formatVersion += `},
		"internal/journal/tradelog/codec.go":   {"trade_history", `frameVersion += `},
		"cluster/identity.go":                  {"cluster_identity", `identity\{Version: `},
		"feeds/capture/feedlog.go":             {"feed_log", `feedLogVersion += "`},
		"venues/state.go":                      {"venue_state", `stateVersion += `},
		"risk/engine_files.go":                 {"daily_pnl", `dayVersion += `},
		"internal/journal/checkpoint.go":       {"journal_checkpoint", `checkpointVersion += `},
		"internal/journal/epoch.go":            {"journal_epoch", `epochVersion += `},
		"internal/journal/highwater.go":        {"journal_mark", `highWaterVersion += `},
		"internal/journal/segment.go":          {"journal_segment", `headerVersion += `},
		"cluster/link/frame.go":                {"link_frame", `const version = `},
		"orders/codec_state.go":                {"order_checkpoint", `stateVersion += `},
		"orders/codec_record.go":               {"order_record", `recordVersion += `},
		"cluster/machine.go":                   {"raft_snapshot", `snapshotVersion += `},
		"internal/node/risklog/record.go":      {"risk_decision", `recordVersion += `},
		"internal/journal/replication/wire.go": {"replication", `wireVersion += `},
		"risk/ledger_snapshot.go":              {"risk_snapshot", `const snapshotVersion += `},
		"internal/node/snapshots/file.go":      {"strategy_snapshot", `"fshtsnp`},
		"supervision/journal.go":               {"supervision_record", `recordVersion += `},
		"internal/util/stoplevels/format.go":   {"stop_levels", `version += `},
		"internal/node/warmup/notes.go":        {"warmup_note", `noteVersion += `},
		"risk/limits_record.go":                {"limits_record", `limitsRecordVersion += `},
		"risk/tripstore.go":                    {"trip_file", `Version != `},
		"strategy/shell_commits.go":            {"strategy_entries", `entriesVersion += `},
		"strategy/record_format.go":            {"strategy_frames", `recordingVersion += `},
		"risk/ledger_command.go":               {}, // reported as command_version
		"strategy/worker_protocol.go":          {}, // never stored, and the same in a node and its workers

		"internal/node/account_localdeaths.go":   {"deaths", `localDeathsVersion += `},
		"internal/ops/crashlog/constructors.go":  {"constructor_calls", `constructorsVersion += `},
		"internal/config/overrides/overrides.go": {"strategy_params", `fileVersion += `},
	}
	constant, found := regexp.MustCompile(`(?m)^(const |\t)\w*[vV]ersion += \d`), map[string]string{}
	for file, text := range sources(t) {
		switch d, listed := definitions[file]; {
		case !listed && constant.MatchString(text):
			t.Errorf("%s defines a version that is not in Stored", file)
		case d.name != "":
			if m := regexp.MustCompile(d.prefix + `(\d+)`).FindStringSubmatch(text); m != nil {
				found[d.name] = m[1]
			}
		}
	}
	compare(t, Stored, found)
}
