package actors

// Birth is the former name of StartOptions.
//
// Deprecated: Use [StartOptions].
type Birth = StartOptions

// Letter is the former name of DeadLetter.
//
// Deprecated: Use [DeadLetter].
type Letter = DeadLetter
