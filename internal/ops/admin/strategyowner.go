package admin

// OtherOwner returns the node that runs a strategy. It returns "" if that is this node, or if no
// node is known to run it.
func (svc *Service) OtherOwner(strategy string) string {
	if accounts := svc.accountsOf(strategy); len(accounts) > 0 {
		if owner := svc.ownerOf(accounts[0]); owner != svc.self() {
			return owner
		}
	}
	return ""
}
