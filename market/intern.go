package market

import (
	"runtime"
	"sync"
	"weak"
)

// listing is what an Instrument points to. Venue and symbol are parts of name.
type listing struct {
	venue  Venue
	symbol Symbol
	name   string // SYMBOL@VENUE
}

// blockSize is the number of listings that are allocated and collected together. A feed names
// thousands of symbols within milliseconds, and package unique would make ten allocations for each.
const blockSize = 32

type listingBlock [blockSize]listing

// listingRef finds a listing without keeping it alive.
type listingRef struct {
	block weak.Pointer[listingBlock]
	index int
}

// internTable gives each name one listing. A block is freed once no Instrument points into it.
type internTable struct {
	mu     sync.RWMutex
	byName map[string]listingRef
	open   *listingBlock // has room; nil if there is none
	names  *blockNames   // of open
}

// blockNames is what remains of a block after it is collected.
type blockNames struct {
	block weak.Pointer[listingBlock]
	names []string
}

var listings = internTable{byName: map[string]listingRef{}}

// intern returns the listing of s on v, which must both be valid.
func (t *internTable) intern(v Venue, s Symbol) *listing {
	var buf [128]byte
	name := append(append(append(buf[:0], s...), '@'), v...)
	t.mu.RLock()
	l := t.find(name)
	t.mu.RUnlock()
	if l != nil {
		return l
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if l = t.find(name); l == nil {
		l = t.add(string(name), len(s))
	}
	return l
}

func (t *internTable) find(name []byte) *listing {
	ref := t.byName[string(name)]
	if block := ref.block.Value(); block != nil {
		return &block[ref.index]
	}
	return nil
}

// add creates the listing of name, whose '@' is at the given index.
func (t *internTable) add(name string, at int) *listing {
	if t.open == nil {
		t.open = new(listingBlock)
		t.names = &blockNames{weak.Make(t.open), make([]string, 0, blockSize)}
		runtime.AddCleanup(t.open, t.forget, t.names)
	}
	index := len(t.names.names)
	l := &t.open[index]
	*l = listing{Venue(name[at+1:]), Symbol(name[:at]), name}
	t.byName[name], t.names.names = listingRef{t.names.block, index}, append(t.names.names, name)
	if index == blockSize-1 {
		t.open, t.names = nil, nil
	}
	return l
}

// forget removes the names of a collected block, except those that were interned again since.
func (t *internTable) forget(b *blockNames) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, name := range b.names {
		if t.byName[name].block == b.block {
			delete(t.byName, name)
		}
	}
}
