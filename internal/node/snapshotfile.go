package node

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/failshut/failshut/strategy"
)

// snapshotIdentity holds the values that must match for a snapshot to be restored.
type snapshotIdentity struct {
	name   string
	params [32]byte // hash of the effective parameters
	build  string
}

func identityOf(name string, params []strategy.Param, build string) snapshotIdentity {
	h := sha256.New()
	for _, p := range params {
		_, _ = fmt.Fprintf(h, "%q=%q\n", p.Name, p.Text)
	}
	return snapshotIdentity{name, [32]byte(h.Sum(nil)), build}
}

// snapshotMagic starts each snapshot file. The digit is the format version.
const snapshotMagic = "fshtsnp1"

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Reasons for quarantining a snapshot file. The texts are metric label values and must not change.
var (
	errCorrupt          = errors.New("corrupt")
	errIdentityMismatch = errors.New("of another name, parameters or build")
)

// encodeSnapshot returns a snapshot file: the magic string; the length-prefixed name, parameter
// hash, build and body; and a CRC32C of all preceding bytes.
func encodeSnapshot(b snapshotIdentity, body []byte) []byte {
	out := []byte(snapshotMagic)
	for _, part := range [][]byte{[]byte(b.name), b.params[:], []byte(b.build), body} {
		out = binary.BigEndian.AppendUint32(out, uint32(len(part)))
		out = append(out, part...)
	}
	return binary.BigEndian.AppendUint32(out, crc32.Checksum(out, castagnoli))
}

// decodeSnapshot returns the body of a snapshot file, or errCorrupt or errIdentityMismatch.
func decodeSnapshot(b snapshotIdentity, file []byte) ([]byte, error) {
	if len(file) < len(snapshotMagic)+4 || string(file[:len(snapshotMagic)]) != snapshotMagic {
		return nil, errCorrupt
	}
	rest, sum := file[:len(file)-4], binary.BigEndian.Uint32(file[len(file)-4:])
	if crc32.Checksum(rest, castagnoli) != sum {
		return nil, errCorrupt
	}
	rest = rest[len(snapshotMagic):]
	var parts [4][]byte
	for i := range parts {
		if len(rest) < 4 || uint64(len(rest)-4) < uint64(binary.BigEndian.Uint32(rest)) {
			return nil, errCorrupt
		}
		end := 4 + int(binary.BigEndian.Uint32(rest))
		parts[i], rest = rest[4:end], rest[end:]
	}
	if len(rest) != 0 || len(parts[3]) > strategy.MaxSnapshot {
		return nil, errCorrupt
	}
	if string(parts[0]) != b.name || string(parts[1]) != string(b.params[:]) || string(parts[2]) != b.build {
		return nil, errIdentityMismatch
	}
	return append([]byte{}, parts[3]...), nil
}
