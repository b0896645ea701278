package feeds

import "github.com/failshut/failshut/market"

// Counts holds a feed's counters since it was created. The fields match the report of "failshut
// feed verify". Messages counts each delivered message once.
type Counts struct {
	Packets, Messages, Heartbeats, Control  uint64
	Malformed, UnknownTypes                 uint64
	Gaps, GapMessages                       uint64
	GapUnsized                              bool // at least one gap was of unknown size
	Resets, Strays                          uint64
	Duplicates, Conflicts, Reordered        uint64
	StaleDropped                            uint64
	Snapshots, SnapshotsRejected, Unapplied uint64
	UnknownOrders, Contradictions           uint64
	UnknownLevels                           uint64
	ChecksumsOK, ChecksumsBad               uint64
	Crossed, Locked                         uint64
	OracleOK, OracleBad, OracleSkipped      uint64
	Refused                                 uint64 // symbols rejected for an unrepresentable name or value, or a size limit
	Saturated                               uint64 // quantities of levels and trades shown as SaturatedQty
	LateJoin, EndOfSession                  bool
	Torn                                    bool // the recording ends in the middle of a frame
	Adrift                                  bool // message framing was lost, so the rest cannot be read

	First, Last market.Timestamp // times of the first and last valid packet or control frame
	Received    bool             // First and Last are receive times rather than event times
	Silences    uint64
	MaxSilence  int64 // in nanoseconds; -1 without receive times
}

// seen records the time of a valid packet or control frame. If heartbeat is positive, a pause of
// more than three heartbeat intervals is counted in Silences.
func (c *Counts) seen(recv, event market.Timestamp, heartbeat int64) {
	at := recv
	if recv == 0 {
		at = event
	}
	if at == 0 {
		return
	}
	if c.First == 0 {
		c.First, c.Last, c.Received = at, at, recv != 0
		if recv == 0 {
			c.MaxSilence = -1
		}
		return
	}
	if c.Received && recv != 0 {
		d := int64(recv - c.Last)
		c.MaxSilence = max(c.MaxSilence, d)
		if heartbeat > 0 && d > 3*heartbeat {
			c.Silences++
		}
	}
	c.Last = at
}
