package history

import "testing"

// SetSpoolMemory lowers the size from which a spool uses a temporary file, until the test ends.
func SetSpoolMemory(t *testing.T, bytes int) {
	old := spoolMemory
	spoolMemory = bytes
	t.Cleanup(func() { spoolMemory = old })
}
