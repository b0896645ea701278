package admin

import (
	"fmt"
	"net/http"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/market"
)

// Dump returns the flight recorder of the actor at path, oldest message first. It also works if the
// actor is hung.
func (svc *Service) Dump(path string) (api.Dump, error) {
	rec, err := svc.n.System().Recording(actors.Name(path))
	if err != nil {
		return api.Dump{}, &control.Problem{
			Status: http.StatusNotFound, Code: "usage", Exit: 2,
			Message: fmt.Sprintf("no running actor with a mailbox at path %q; list paths with failshut tree or /api/v1/tree", path),
		}
	}
	a := api.Dump{Schema: "failshut.tree.dump/1", Path: path, Epoch: uint64(rec.Epoch), Busy: rec.Busy, Messages: []api.DumpedMessage{}}
	for _, r := range rec.Records {
		row := api.DumpedMessage{
			At: market.StampOf(svc.n.System().TimeOf(r.At)).String(), Lane: r.Lane.String(), Type: r.Type, Brief: r.Brief,
			WaitNS: r.Wait.Nanoseconds(), ServiceNS: r.Service.Nanoseconds(), Outcome: r.Outcome.String(),
		}
		if r.Fingerprint != 0 {
			row.Fingerprint = fmt.Sprintf("%016x", r.Fingerprint)
		}
		a.Messages = append(a.Messages, row)
	}
	return a, nil
}
