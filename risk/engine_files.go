package risk

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/failshut/failshut/market"
)

// tripFiles maintains one file per latch. A hung disk blocks only the caller of Trip. The holder's
// file operations run in the background, so that it can keep renewing the lease and replicating
// trips.
type tripFiles struct {
	store    TripStore
	executor atomic.Pointer[func(work func()) error]

	allReadSamples atomic.Bool // every member reads dayVersion

	mu   sync.Mutex
	kept map[string]bool // IDs whose files may exist
	busy map[string]bool // ids of files that are being written or removed
}

// FileBy sets the executor f that runs the risk engine's background disk writes of kill switches
// and daily PnL (see [TripStore]). f must queue the work without blocking. If it returns an error,
// the engine retries later. Without an executor, the work runs synchronously.
func (e *Engine) FileBy(f func(work func()) error) { e.files.executor.Store(&f) }

// found records a file left by a previous process.
func (f *tripFiles) found(id string) { f.end(id, true) }

// claim reserves a new latch's file so that the holder does not also write it. It returns a
// function that writes the file synchronously.
func (f *tripFiles) claim(l Latch) (write func() error) {
	f.begin(l.ID, true)
	return func() error {
		err := f.store.Write(tripName(l.ID), encodeTrip(l))
		f.end(l.ID, err == nil)
		return err
	}
}

// keep schedules writing a latch's file if it has none.
func (f *tripFiles) keep(l Latch) {
	if f.begin(l.ID, true) {
		f.submit(l.ID, false, func() { f.end(l.ID, f.store.Write(tripName(l.ID), encodeTrip(l)) == nil) })
	}
}

// drop schedules removing a file.
func (f *tripFiles) drop(id string) {
	if f.begin(id, false) {
		f.submit(id, true, func() { f.end(id, f.store.Remove(tripName(id)) != nil) })
	}
}

// ids returns the sorted IDs of the stored latches.
func (f *tripFiles) ids() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Sorted(maps.Keys(f.kept))
}

// begin marks a file as busy. It returns false if the file is already busy or in the desired state.
func (f *tripFiles) begin(id string, there bool) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.busy[id] || f.kept[id] == there {
		return false
	}
	if f.busy == nil {
		f.busy = map[string]bool{}
	}
	f.busy[id] = true
	return true
}

func (f *tripFiles) end(id string, there bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.kept == nil {
		f.kept = map[string]bool{}
	}
	delete(f.busy, id)
	if there {
		f.kept[id] = true
	} else {
		delete(f.kept, id)
	}
}

func (f *tripFiles) submit(id string, was bool, work func()) {
	if f.run(work) != nil {
		f.end(id, was)
	}
}

// run gives work to the executor of FileBy. After an error, work does not run.
func (f *tripFiles) run(work func()) error {
	by := f.executor.Load()
	if by == nil {
		work()
		return nil
	}
	return (*by)(work)
}

var errDayBusy = errors.New("this node is still saving its own daily PnL")

// ReadDay returns the file that holds an account's loss baseline and peak, or nil if there is none, in a
// format that every member reads. It blocks on the TripStore, and is runtime plumbing for standbys.
func (e *Engine) ReadDay(a market.Account) ([]byte, error) {
	file, err := e.files.store.Read(dayName(a))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return e.dayForStandbys(a, file), err
}

// dayForStandbys converts a day file to the released format while a member may reject the current one. Upgraded
// standbys then get the samples from the replicated record.
func (e *Engine) dayForStandbys(a market.Account, file []byte) []byte {
	if e.files.allReadSamples.Load() {
		return file
	}
	day, err := decodeDay(dayName(a), file)
	if err != nil || day.Version <= unsampledDayVersion {
		return file
	}
	day.Samples, day.Sampled, day.Version = nil, 0, unsampledDayVersion
	return addChecksum(day)
}

// WriteDay stores the result of ReadDay on the account's owner. The next [Gate.Restore] continues from
// it. WriteDay blocks on the TripStore, and must not be called while the account runs on this node.
func (e *Engine) WriteDay(a market.Account, file []byte) (err error) {
	r, day := &e.gates[a].pnl, storedDay{}
	switch {
	case r.writing.Load():
		return errDayBusy
	case len(file) == 0:
		r.received.Store(&day)
		return e.files.store.Remove(dayName(a))
	}
	if day, err = decodeDay(dayName(a), file); err != nil {
		return err
	}
	r.received.Store(&day)
	return e.files.store.Write(dayName(a), file)
}

const dayPrefix = "day-"

// IsTripFile reports whether a file in a TripStore records an active kill switch. The other files
// hold daily PnL and are rewritten regularly.
func IsTripFile(name string) bool { return !strings.HasPrefix(name, dayPrefix) }

func dayName(a market.Account) string { return dayPrefix + string(a) + tripSuffix }

// restoreDay keeps an account's daily PnL file for loadDay.
func (e *Engine) restoreDay(name string, body []byte) error {
	day, err := decodeDay(name, body)
	if err != nil {
		return err
	}
	if e.days == nil {
		e.days = map[market.Account]storedDay{}
	}
	e.days[day.Account] = day
	return nil
}

func decodeDay(name string, body []byte) (day storedDay, err error) {
	raw, err := verifyChecksum(body)
	if err != nil {
		return day, err
	}
	if err := json.Unmarshal(raw, &day); err != nil {
		return day, err
	}
	if day.Version > dayVersion {
		return day, fmt.Errorf("%w: the daily PnL file has format version %d, want at most %d", ErrInvalid, day.Version, dayVersion)
	}
	if dayName(day.Account) != name {
		return day, fmt.Errorf("%w: the daily PnL file belongs to a different account, %q", ErrInvalid, day.Account)
	}
	return day, nil
}

// storedDay is the content of a day file.
type storedDay struct {
	dayMark
	Positions dayPositions   `json:"positions,omitzero"`
	Samples   []outageSample `json:"samples,omitempty"`
	Version   int            `json:"version"`
}

// Version 2 adds valuation and positions, and version 3 the samples. Older files have no version field.
const (
	unsampledDayVersion = 2
	dayVersion          = 3
)
