package feeds

import "github.com/failshut/failshut/market"

// Recv returns the receive time of the current packet, or 0 if unknown. Codecs use it to find the
// date of messages that carry only a time of day.
func (d *Desk) Recv() market.Timestamp { return d.recv }
