package venuetest

import "testing"

// RunCase runs one case of Run. It must be called in a synctest bubble.
func RunCase(t testing.TB, v Venue, name string) {
	for _, c := range cases() {
		if c.name == name {
			c.run(t, v)
			return
		}
	}
	panic("no case " + name)
}
