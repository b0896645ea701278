package snapshots

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/util/stateshape"
	"github.com/failshut/failshut/strategy"
)

// snapshotMagic starts each snapshot file. The digit is the format version.
const snapshotMagic = "fshtsnp2"

// firstSnapshotMagic starts a file that lacks the takeovers, and names a release as its build.
const firstSnapshotMagic = "fshtsnp1"

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Reasons for quarantining a snapshot file. The texts are metric label values and must not change.
var (
	errCorrupt          = errors.New("corrupt")
	errIdentityMismatch = errors.New("of another name, parameters or build")
	errSuperseded       = errors.New("superseded")
)

// Identity holds the values that must match for a snapshot to be restored.
type Identity struct {
	name      string
	params    [32]byte // hash of the effective parameters
	build     string   // the declared state version, or else the hash of the executable
	takeovers string   // the latest takeover without a current copy of each account that had one

	// release stands for build in a file of version 1. It is empty if no such file matches.
	release string
	kept    string // what an operator has decided about the state of other parameters; see Keeping

	// reloaded is the hash of a worker's build, unless that is the node's. A state that one build has
	// refused is offered to the next.
	reloaded string

	keepsState bool              // it accepts any parameters that kept does not discard
	shape      *stateshape.Shape // nil unless build is the version of a strategy.Saved

	// Only a stamp stores these. They are zero if unknown.
	bars   time.Duration // the length of its bars, if it handles any
	fields string        // the Fields and Marks of shape, separated by spaces
}

// versionPrefix begins a build that is a state version.
const versionPrefix = "state version "

// Configured returns id with the settings of p and the type of user, a strategy of that plan.
func (id Identity) Configured(p *nodeplan.StrategyPlan, user any) Identity {
	id.keepsState = p.KeepState
	id = id.withShape(stateshape.Of(user))
	if strategy.NeedsOf(user).Bars {
		id.bars = cmp.Or(p.Bars.Interval, strategy.DefaultBarInterval)
	}
	return id
}

func (id Identity) withShape(s *stateshape.Shape) Identity {
	id.shape = s
	id.fields = ""
	if s != nil {
		id.fields = strings.Join(slices.Concat(s.Fields, s.Marks), " ")
	}
	return id
}

func versionBuild(version int) string { return fmt.Sprint(versionPrefix, version) }

// Fingerprint returns a short hash of a strategy's effective parameters.
func Fingerprint(params []strategy.Param) string { return identityOf("", params, "").fingerprint() }

func (id Identity) fingerprint() string { return hex.EncodeToString(id.params[:8]) }

func (id Identity) versioned() bool { return strings.HasPrefix(id.build, versionPrefix) }

// acceptsBuild reports whether the state has the same version, apart from added omitzero fields.
func (id Identity) acceptsBuild(old Identity) bool {
	if old.build == id.build {
		return true
	}
	var fields []string
	if old.fields != "" {
		fields = strings.Fields(old.fields)
	}
	version, err := strconv.Atoi(strings.TrimPrefix(old.build, versionPrefix))
	return err == nil && old.versioned() && id.shape.Extends(version, fields)
}

// asStored returns old, the identity of state, with the build of id if that can read state although it
// lacks some fields.
func (id Identity) asStored(old Identity, state []byte) Identity {
	if id.shape.Reads(strings.Fields(old.fields), state) {
		old.build = id.build
	}
	return old
}

// accepts returns nil if state that was saved as old can be restored.
func (id Identity) accepts(old Identity) error {
	switch {
	case old.name != id.name || !id.acceptsParams(old) || !id.acceptsBuild(old):
		return errIdentityMismatch
	case old.takeovers != id.takeovers:
		return errSuperseded
	}
	return nil
}

func identityOf(name string, params []strategy.Param, build string) Identity {
	h := sha256.New()
	for _, p := range params {
		_, _ = fmt.Fprintf(h, "%q=%q\n", p.Name, p.Text)
	}
	return Identity{name: name, params: [32]byte(h.Sum(nil)), build: build}
}

// Identity returns the identity of the snapshots of user, a strategy with these parameters.
// takeovers names the latest takeover without a current copy of each account that had one. s may be nil.
func (s *Store) Identity(name string, user any, params []strategy.Param, takeovers []string) Identity {
	id := identityOf(name, params, "")
	id.takeovers = strings.Join(takeovers, " ")
	if v, declared := user.(strategy.StateVersionHandler); declared {
		id.build = versionBuild(v.StateVersion())
	} else if s.Persistent() {
		id.build, id.release = s.executable, nodeplan.Build()
	}
	return id
}

// encodeSnapshot returns a snapshot file: the magic string; the length-prefixed name, parameter
// hash, build, body and takeovers; and a CRC32C of all preceding bytes.
func encodeSnapshot(b Identity, body []byte) []byte {
	out := []byte(snapshotMagic)
	for _, part := range [][]byte{[]byte(b.name), b.params[:], []byte(b.build), body, []byte(b.takeovers)} {
		out = binary.BigEndian.AppendUint32(out, uint32(len(part)))
		out = append(out, part...)
	}
	return binary.BigEndian.AppendUint32(out, crc32.Checksum(out, castagnoli))
}

// decodeSnapshot returns the body of a snapshot file, or the reason for quarantining it.
func decodeSnapshot(b Identity, file []byte) ([]byte, error) {
	old, body, err := parseSnapshot(file)
	if err != nil {
		return nil, err
	}
	if bytes.HasPrefix(file, []byte(firstSnapshotMagic)) {
		b.build = b.release
	}
	if b.build == "" {
		return nil, errIdentityMismatch
	}
	if err := b.accepts(old); err != nil {
		return nil, err
	}
	return append([]byte{}, body...), nil
}

func parseSnapshot(file []byte) (id Identity, body []byte, err error) {
	if len(file) < len(snapshotMagic)+4 {
		return id, nil, errCorrupt
	}
	rest, sum := file[:len(file)-4], binary.BigEndian.Uint32(file[len(file)-4:])
	if crc32.Checksum(rest, castagnoli) != sum {
		return id, nil, errCorrupt
	}
	var parts [5][]byte
	count := len(parts)
	switch string(rest[:len(snapshotMagic)]) {
	case snapshotMagic:
	case firstSnapshotMagic:
		count--
	default:
		return id, nil, errCorrupt
	}
	rest = rest[len(snapshotMagic):]
	for i := range count {
		if len(rest) < 4 || uint64(len(rest)-4) < uint64(binary.BigEndian.Uint32(rest)) {
			return id, nil, errCorrupt
		}
		end := 4 + int(binary.BigEndian.Uint32(rest))
		parts[i], rest = rest[4:end], rest[end:]
	}
	if len(rest) != 0 || len(parts[1]) != len(id.params) || len(parts[3]) > strategy.MaxSnapshot {
		return id, nil, errCorrupt
	}
	return Identity{name: string(parts[0]), params: [32]byte(parts[1]), build: string(parts[2]), takeovers: string(parts[4])}, parts[3], nil
}
