package capture

import (
	"fmt"
	"net/netip"
)

// position is where a source read its last packet.
type position struct {
	file  string
	unit  string         // "line", "packet" or "record"
	n     int            // from 1, counting blank lines and skipped frames as editors and Wireshark do
	to    netip.AddrPort // destination of a datagram
	cause string         // why the packet is Garbled
}

func (p position) String() string {
	if p.to.IsValid() {
		return fmt.Sprintf("%s: %s %d to %s", p.file, p.unit, p.n, p.to)
	}
	return fmt.Sprintf("%s: %s %d", p.file, p.unit, p.n)
}

// Position names the file and the line, packet or record that Next returned last.
func (r *Recording) Position() string { return r.position().String() }

// Cause describes what is wrong with the last packet from [Recording.Next] if it was unreadable
// ([feeds.Garbled]), and returns "" otherwise.
func (r *Recording) Cause() string { return r.position().cause }

// Notes describes the files read so far that were truncated, or had frames but no usable datagram.
func (r *Recording) Notes() []string { return r.notes }

func (r *Recording) position() position {
	if r.source == nil || r.waiting { // after the last file, or at a body from a snapshot file
		return r.at
	}
	return r.source.position()
}

func (o *openFile) position() position {
	p := o.at()
	p.file = o.what.Name
	return p
}

// noteEnd records what a user needs to know about a file that was read to its end.
func (r *Recording) noteEnd(torn bool) {
	r.at = r.source.position()
	if torn {
		r.notes = append(r.notes, r.at.String()+": the file is cut off here")
	}
	if s, ok := r.source.source.(captureSource); ok {
		if why := s.network().whyEmpty(); why != "" {
			r.notes = append(r.notes, r.at.file+": "+why)
		}
	}
}

// whyEmpty explains a capture in which every frame was skipped, and returns "" for any other.
func (n *network) whyEmpty() string {
	switch {
	case n.frames == 0 || len(n.flows) > 0:
		return ""
	case n.to.IsValid():
		return fmt.Sprintf("no datagram matches the filter; the last one was sent to %s", n.to)
	}
	return fmt.Sprintf("no UDP datagram found in %d frames of link type %d; supported are Ethernet, "+
		"Linux cooked, loopback and raw IP", n.frames, n.link)
}

func (n *network) at() position {
	if n.damage != "" {
		return position{unit: "packet", n: n.frames + 1, cause: n.damage}
	}
	return position{unit: "packet", n: n.frames, to: n.to}
}
