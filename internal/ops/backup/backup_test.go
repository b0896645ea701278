package backup

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/cluster"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/ops/datadir"
	"github.com/failshut/failshut/internal/testing/soak"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

var takenAt = time.Date(2026, 3, 2, 10, 0, 0, 0, time.UTC)

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// sample returns a backup file of node n1 in a cluster of the given members.
func sample(t testing.TB, members ...string) []byte {
	dir := t.TempDir()
	for _, name := range []string{"trips/day-A1.json", "trips/.tmp-1", "paper-X/ledger.jsonl", "raft/mark", "api.key"} {
		check(os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		check(os.WriteFile(filepath.Join(dir, name), []byte(name), 0o600))
	}
	log, _, err := journal.Open(journal.NewMemFS(1), "j", journal.Options{Node: "n1", Group: "10", Segment: journal.SegmentMin})
	check(err)
	must(log.Append(journal.KindFirst, 1, []byte("an order")))
	must(log.Commit())
	s := must(Save(t.Context(), filepath.Join(dir, "b"), func(w io.Writer) error {
		_, err := Write(t.Context(), w, Source{
			Dir: dir, Cluster: "c", Node: "n1", Members: members, Journal: log, Now: takenAt,
			Risk: risk.NewRecovery().Freeze(), RaftIndex: 40, RaftTerm: 3,
		})
		return err
	}))
	return must(os.ReadFile(s.File))
}

func target(t testing.TB) Target {
	tuning := cluster.DefaultTuning()
	tuning.Segment = 1 << 16
	return Target{
		Raft: cluster.Config{
			Dir: filepath.Join(t.TempDir(), "data"), Cluster: "c", Node: "n1", Tuning: tuning,
			Peers: []cluster.Peer{{ID: "n1", Role: cluster.Voter}},
		},
		Group: "10", Automatic: []market.Account{"A1"}, Now: takenAt.Add(time.Hour),
	}
}

func restore(t testing.TB, file []byte, to Target) error {
	name := filepath.Join(t.TempDir(), "b")
	check(os.WriteFile(name, file, 0o600))
	_, err := Restore(t.Context(), []string{name}, to)
	return err
}

// contents returns the files under dir.
func contents(dir string) map[string]string {
	out := map[string]string{}
	_ = fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			out[name] = string(must(os.ReadFile(filepath.Join(dir, name))))
		}
		return nil
	})
	return out
}

type entry struct {
	tar.Header
	body []byte
}

func regular(name string) entry { return entry{Header: tar.Header{Name: name, Typeflag: tar.TypeReg}} }

// repack returns file with its entries changed. With relist, the manifest matches the change.
func repack(file []byte, relist bool, change func([]entry) []entry) []byte {
	var all []entry
	for in := tar.NewReader(must(gzip.NewReader(bytes.NewReader(file)))); ; {
		h, err := in.Next()
		if err != nil {
			break
		}
		all = append(all, entry{*h, must(io.ReadAll(in))})
	}
	all = change(all)
	if last := &all[len(all)-1]; relist {
		var m Manifest
		check(json.Unmarshal(last.body, &m))
		m.Files = nil
		for _, e := range all[:len(all)-1] {
			sum := sha256.Sum256(e.body)
			m.Files = append(m.Files, File{e.Name, int64(len(e.body)), hex.EncodeToString(sum[:])})
		}
		last.body = must(json.Marshal(m))
	}
	var out bytes.Buffer
	zipped := must(gzip.NewWriterLevel(&out, gzip.NoCompression))
	w := tar.NewWriter(zipped)
	for _, e := range all {
		e.Size = int64(len(e.body))
		check(w.WriteHeader(&e.Header))
		must(w.Write(e.body))
	}
	check(errors.Join(w.Close(), zipped.Close()))
	return out.Bytes()
}

func TestBackupContainsOnlyNodeState(t *testing.T) {
	files := []string{riskName, "paper-X/ledger.jsonl", "trips/day-A1.json", "journal/00000000000000000001.seg"}
	for members, want := range map[string][]string{"n1": files, "n1 n2 n3": files} {
		var got []string
		for _, f := range must(Verify(t.Context(), bytes.NewReader(sample(t, strings.Fields(members)...)))).Files {
			got = append(got, f.Name)
		}
		if !slices.Equal(got, want) {
			t.Errorf("members %s: got %v, want %v", members, got, want)
		}
	}
}

func TestVerifyRejectsTruncationAndBitFlips(t *testing.T) {
	file := sample(t, "n1")
	want := must(io.ReadAll(must(gzip.NewReader(bytes.NewReader(file)))))
	for i := len(file) - 1; i >= 0; i -= soak.N(7, 1) {
		if _, err := Verify(t.Context(), bytes.NewReader(file[:i])); !errors.Is(err, ErrDamaged) {
			t.Errorf("first %d of %d bytes: %v", i, len(file), err)
		}
		flipped := slices.Clone(file)
		flipped[i] ^= 1 << (i % 8)
		if _, err := Verify(t.Context(), bytes.NewReader(flipped)); !errors.Is(err, ErrDamaged) {
			// Some bits, such as those of gzip's timestamp, do not affect the content.
			if got := must(io.ReadAll(must(gzip.NewReader(bytes.NewReader(flipped))))); !bytes.Equal(got, want) {
				t.Errorf("bit flip in byte %d: %v", i, err)
			}
		}
	}
}

func TestRestoreRefusesDamagedBackup(t *testing.T) {
	file := sample(t, "n1")
	with := func(e entry) []byte {
		return repack(file, true, func(all []entry) []entry { return slices.Insert(all, 0, e) })
	}
	flip := func(at int, relist bool) []byte {
		return repack(file, relist, func(all []entry) []entry { all[at].body[len(all[at].body)-9]++; return all })
	}
	without := func(at int, relist bool) []byte {
		return repack(file, relist, func(all []entry) []entry { return slices.Delete(all, at, at+1) })
	}
	for name, bad := range map[string][]byte{
		"empty":             nil,
		"text":              []byte("node: {id: n1}\n"),
		"trailing bytes":    append(slices.Clone(file), "more"...),
		"two backups":       slices.Concat(file, file),
		"parent":            with(regular("../escaped")),
		"nested parent":     with(regular("trips/../../../escaped")),
		"absolute":          with(regular(filepath.Join(t.TempDir(), "escaped"))),
		"Raft log":          with(regular("raft/mark")),
		"identity":          with(regular("identity")),
		"epoch":             with(regular("journal/epoch")),
		"control character": with(regular("trips/a\nb")),
		"duplicate":         with(regular("trips/day-A1.json")),
		"symlink":           with(entry{Header: tar.Header{Name: "trips/a", Typeflag: tar.TypeSymlink, Linkname: ".."}}),
		"hard link":         with(entry{Header: tar.Header{Name: "trips/a", Typeflag: tar.TypeLink, Linkname: "b"}}),
		"changed file":      flip(2, false),
		"missing file":      without(2, false),
		"no manifest":       without(4, false),
		"bad risk state":    flip(0, true),
		"no risk state":     without(0, true),
		"bad last record":   flip(3, true),
		"no journal":        without(3, true),
		"later format": repack(file, false, func(all []entry) []entry {
			all[4].body = bytes.Replace(all[4].body, []byte(`"version": 1`), []byte(`"version": 4`), 1)
			return all
		}),
	} {
		to := target(t)
		err := restore(t, bad, to)
		left := contents(filepath.Dir(to.Raft.Dir))
		if delete(left, "data/LOCK"); !errors.Is(err, ErrDamaged) || len(left) > 0 {
			t.Errorf("%s: got %v and the files %v, want ErrDamaged and none", name, err, slices.Collect(maps.Keys(left)))
		}
	}
}

func TestVerifyRefusesInputPastLimits(t *testing.T) {
	file := sample(t, "n1")
	withRecords := func(records map[string]string) []byte {
		return repack(file, false, func(all []entry) []entry {
			all[0].Format, all[0].PAXRecords = tar.FormatPAX, records
			return all
		})
	}
	withManifest := func(after, insert string) []byte {
		return repack(file, false, func(all []entry) []entry {
			all[4].body = bytes.Replace(all[4].body, []byte(after), []byte(after+insert), 1)
			return all
		})
	}
	// tar.Writer omits sparse records, so they are renamed afterwards.
	sparse := bytes.ReplaceAll(withRecords(map[string]string{"GNU.xparse.map": "0,0", "GNU.xparse.numblocks": "1"}), []byte("xparse"), []byte("sparse"))
	for want, bad := range map[string][]byte{
		"header is larger than":     withRecords(map[string]string{"comment": strings.Repeat("x", maxHeader)}),
		"is not a regular file":     sparse,
		"for 4 files":               withManifest(`"files": [`, strings.Repeat("{},", 30_000)),
		"another name":              withManifest(`"files": [`, strings.Repeat("{},", 20_000)),
		"more than the 4 files":     withManifest("\n    }\n", ",{}"),
		"list of members is larger": withManifest(`"members": [`, strings.Repeat(`"",`, maxManifestHead/3)),
	} {
		if _, err := Verify(t.Context(), bytes.NewReader(bad)); !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want ErrDamaged with %q", err, want)
		}
	}
	longest := repack(file, true, func(all []entry) []entry {
		for i := range 100 { // JSON escapes each & in six bytes
			all = slices.Insert(all, 0, regular("trips/"+strings.Repeat("&", maxName-len("trips/")-i)))
		}
		return all
	})
	if _, err := Verify(t.Context(), bytes.NewReader(longest)); err != nil {
		t.Errorf("a backup with the longest names: %v", err)
	}
}

func TestSkippedSeqNumsKeepGrowingWithAge(t *testing.T) {
	const day = 24 * time.Hour
	for _, c := range []struct {
		reserved uint64
		age      time.Duration
		want     uint64
	}{
		{500, 0, 100_500},
		{500, time.Hour, 7_300_500},
		{1<<30 - 2000, 3 * time.Second, 1<<30 + 100_020},
		{1<<30 + 7, day, 1<<30 + 964_007}, // the backup of a restored node
		{500, 50 * 365 * day, 1<<31 - 1<<26 + 100_000},
		{1<<31 - 1<<25, day, 1<<31 - 1<<25 + 100_000},
	} {
		if got := skipSeqNums(c.reserved, c.age); got != c.want {
			t.Errorf("from %d after %v: got %d, want %d", c.reserved, c.age, got, c.want)
		}
	}
	for age := day; age < 3*365*day; age += day {
		if first, second := skipSeqNums(500, age), skipSeqNums(500, age+day); second < first+864_000 {
			t.Fatalf("restores after %v and a day later start at %d and %d", age, first, second)
		}
	}
}

func TestRestoreRefusesWrongTarget(t *testing.T) {
	file := sample(t, "n1")
	for name, change := range map[string]func(*Target){
		"cluster": func(to *Target) { to.Raft.Cluster = "d" },
		"node":    func(to *Target) { to.Raft.Node = "n2" },
		"group":   func(to *Target) { to.Group = "11" },
		"clock":   func(to *Target) { to.Now = takenAt.Add(-time.Second) },
		"peers": func(to *Target) {
			to.Raft.Peers = append(to.Raft.Peers, cluster.Peer{ID: "n2", Role: cluster.NonVoter})
		},
	} {
		to := target(t)
		change(&to)
		if err := restore(t, file, to); !errors.Is(err, ErrRefused) || len(contents(to.Raft.Dir)) > 0 {
			t.Errorf("%s: got %v, want ErrRefused and no files", name, err)
		}
	}
	if err := restore(t, sample(t, "n1", "n2", "n3"), target(t)); !errors.Is(err, ErrRefused) {
		t.Errorf("a member's backup with a single node's config: got %v, want ErrRefused", err)
	}
}

func TestRestoreOverwritesNothing(t *testing.T) {
	file, to := sample(t, "n1"), target(t)
	check(restore(t, file, to))
	// This is what a restore that was killed after its last move leaves, if the identity is lost later.
	check(errors.Join(os.Mkdir(filepath.Join(to.Raft.Dir, stagingName), 0o700), os.Remove(filepath.Join(to.Raft.Dir, identityName))))
	before := contents(to.Raft.Dir)
	if err := restore(t, file, to); !errors.Is(err, datadir.ErrNotEmpty) || !maps.Equal(contents(to.Raft.Dir), before) {
		t.Errorf("got %v, want ErrNotEmpty and unchanged files", err)
	}
}

func TestInterruptedRestoreCannotStartAndCanBeRepeated(t *testing.T) {
	file, to := sample(t, "n1"), target(t)
	interrupted := func(at int) (killed bool) {
		defer func() { killed = recover() == at }()
		to.step = func() func() {
			steps := 0
			return func() {
				if steps++; steps == at {
					panic(at)
				}
			}
		}()
		if err := restore(t, file, to); err != nil {
			t.Fatalf("restore after %d steps: %v", at-1, err)
		}
		return false
	}
	at := 1
	for ; interrupted(at); at += soak.N(2, 1) { // each attempt starts on the remains of the last
		if cluster.HasIdentity(to.Raft.Dir) || !errors.Is(CheckFinished(to.Raft.Dir), ErrUnfinished) {
			t.Fatalf("a node can start after step %d", at)
		}
	}
	files := contents(to.Raft.Dir)
	latches := slices.DeleteFunc(slices.Collect(maps.Keys(files)), func(name string) bool { return !strings.HasPrefix(name, "trips/t-restored-") })
	if at < 12 || CheckFinished(to.Raft.Dir) != nil || len(latches) != 1 || files["trips/day-A1.json"] == "" || must(Takeovers(to.Raft.Dir))["A1"] != 41 {
		t.Fatalf("after %d steps: files %v", at, slices.Collect(maps.Keys(files)))
	}
	to.Raft.Machine = risk.NewRecovery()
	n := must(cluster.Open(to.Raft))
	if n.Applied() != 41 || n.Term() < 3 {
		t.Errorf("Raft resumes at index %d in term %d, want 41 and at least 3", n.Applied(), n.Term())
	}
	check(n.Close())
}

func FuzzVerify(f *testing.F) {
	f.Add(must(io.ReadAll(must(gzip.NewReader(bytes.NewReader(sample(f, "n1")))))))
	var file bytes.Buffer
	zipped := must(gzip.NewWriterLevel(&file, gzip.NoCompression))
	f.Fuzz(func(t *testing.T, archive []byte) {
		file.Reset()
		zipped.Reset(&file)
		must(zipped.Write(archive))
		check(zipped.Close())
		_, err := scan(t.Context(), &file, func(name string, content io.Reader) error {
			if !filepath.IsLocal(name) {
				t.Errorf("unsafe path %q", name)
			}
			_, err := io.Copy(io.Discard, io.LimitReader(content, 1<<20))
			return err
		})
		if err != nil && !errors.Is(err, ErrDamaged) {
			t.Errorf("got %v, want ErrDamaged", err)
		}
	})
}
