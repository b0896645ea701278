package protostrategy

// Registered returns the IDs in the shared system's process registry.
func Registered() (ids []string) {
	for _, bucket := range system().ProcessRegistry.LocalPIDs.LocalPIDs {
		ids = append(ids, bucket.Keys()...)
	}
	return ids
}
