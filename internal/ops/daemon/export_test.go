package daemon

import "github.com/failshut/failshut/internal/ops/audit"

// AuditLog returns the daemon's audit log.
func (d *Daemon) AuditLog() *audit.Log { return d.audit }
