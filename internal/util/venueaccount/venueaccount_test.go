package venueaccount_test

import (
	"testing"

	"github.com/failshut/failshut/internal/util/venueaccount"
)

func TestCheckRestrictsOnlyKnownDifferences(t *testing.T) {
	for _, tc := range []struct {
		recorded, found string
		differs, adds   bool
	}{
		{"", "live\nalpaca\n1", false, true},
		{"test\nalpaca\n1", "test\nalpaca\n1", false, false},
		{"test\nalpaca\n1", "test\nalpaca\n", false, false},
		{"test\nalpaca\n", "test\nalpaca\n1", false, true},
		{"test\nalpaca\n1", "test\nalpaca\n2", true, false},
		{"test\nalpaca\n1", "live\nalpaca\n1", true, false},
		{"test\nalpaca\n", "live\nalpaca\n1", true, false},
		{"test\nsimulated\n", "test\nalpaca\n", true, false},
	} {
		recorded, found := venueaccount.Parse(tc.recorded), venueaccount.Parse(tc.found)
		if err := recorded.Check(found); (err != nil) != tc.differs || found.AddsTo(recorded) != tc.adds {
			t.Errorf("%q, then %q: Check() = %v and AddsTo() = %t; want a difference: %t, and %t",
				tc.recorded, tc.found, err, found.AddsTo(recorded), tc.differs, tc.adds)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("live\nfix:BROKER\nCLIENT")
	f.Add("test\nalpaca")
	f.Fuzz(func(t *testing.T, text string) {
		if i := venueaccount.Parse(text); i != (venueaccount.Identity{}) && i.Encode() != text {
			t.Errorf("Parse(%q).Encode() = %q", text, i.Encode())
		}
	})
}
