package supervision

// Birth is the former name of StartContext.
//
// Deprecated: Use StartContext.
type Birth = StartContext
