package admin

// Ready reports whether every component is ready, the cluster has a leader and, if the node is only
// a standby, it is in sync. `failshut status --ready` derives the same from Status.
func (svc *Service) Ready() bool {
	for _, c := range svc.Readiness() {
		if !c.Ready {
			return false
		}
	}
	leader, _ := svc.n.Leader()
	standby := svc.standbyState()
	return leader != "" && (standby == nil || standby.Healthy)
}
