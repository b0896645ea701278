package simulator

// KnownFault is a fault of the product that has yet to be fixed.
type KnownFault struct {
	Behaviour string
	Needs     []Traits // a scenario can meet it if it has a trait of each
	Incident  Incident // and this, if it is set
	Seed      uint64   // shows it with `make simulate KNOWN=true`, perhaps among other faults
}

// KnownFaults lists the combinations that seeds avoid. Delete an entry when you fix its fault.
var KnownFaults []KnownFault

// metIn reports whether a scenario can meet the fault.
func (k KnownFault) metIn(s Scenario) bool {
	return k.metBy(s.Traits()) && (k.Incident == NoIncident || s.hasIncident(k.Incident))
}

// metBy reports whether t has the traits that the fault needs.
func (k KnownFault) metBy(t Traits) bool {
	for _, need := range k.Needs {
		if !t.Has(need) {
			return false
		}
	}
	return true
}
