package supervision

// Validate returns the error that Start would return for an invalid spec, without starting anything.
// The error wraps ErrBadSpec.
func (s Spec) Validate() error {
	if depthOK(&s, 0) {
		s = withDefaults(s)
	}
	if bad := checkTree(&s, Siblings); len(bad) > 0 {
		return specError(bad)
	}
	return nil
}
