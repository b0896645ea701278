package mailbox

// Letter is the former name of DeadLetter.
//
// Deprecated: Use [DeadLetter].
type Letter[M any] = DeadLetter[M]
