package mailbox

import "math/bits"

// stream tracks the queued messages of one key in a conflating lane.
type stream struct {
	key         Key
	first, last index
	state       index // the queued State, if any
	barrier     index // the newest queued Barrier
	barriers    int32 // number of queued Barriers, including gaps
	gapped      bool  // Events were lost, and no Snapshot has come since
}

// streams is a hash table of every key seen. Keys are never deleted, so simple linear probing works
// and is faster than a map.
type streams struct {
	all   []stream
	table []index // power-of-two length, at most half full; 0 marks a free entry
}

// of returns the stream for k, creating it if needed. It returns 0 if that would exceed limit.
func (ss *streams) of(k Key, limit int) index {
	if 2*len(ss.all) >= len(ss.table) {
		ss.grow()
	}
	at := ss.find(k)
	if ss.table[at] == 0 && len(ss.all) < limit {
		ss.all = append(ss.all, stream{key: k})
		ss.table[at] = index(len(ss.all)) //nolint:gosec // at most maxNodes
	}
	return ss.table[at]
}

// known returns the stream for k, or 0 if there is none.
func (ss *streams) known(k Key) index {
	if len(ss.table) == 0 {
		return 0
	}
	return ss.table[ss.find(k)]
}

// find returns the table position for k. Fibonacci hashing spreads consecutive keys.
func (ss *streams) find(k Key) int {
	mask := len(ss.table) - 1
	at := int(uint64(k) * 0x9e3779b97f4a7c15 >> bits.LeadingZeros64(uint64(mask))) //nolint:gosec // less than len(table)
	for ss.table[at] != 0 && ss.all[ss.table[at]-1].key != k {
		at = (at + 1) & mask
	}
	return at
}

func (ss *streams) grow() {
	ss.table = make([]index, max(16, 2*len(ss.table)))
	for i := range ss.all {
		ss.table[ss.find(ss.all[i].key)] = index(i + 1) //nolint:gosec // at most maxNodes
	}
}
