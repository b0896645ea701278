package control

import (
	"fmt"
	"strings"

	"github.com/failshut/failshut/internal/ops/api"
)

// MemberHealth is the part of a member in GET /api/v1/cluster that shows whether it can vote. Every
// release reports it.
type MemberHealth struct {
	ID      string  `json:"id"`
	Role    string  `json:"role"`
	Healthy bool    `json:"healthy"`
	Mode    *string `json:"mode"` // nil without a recent status heartbeat

	DiskWriteAgeMS *int64 `json:"disk_write_age_ms"`
}

// stalledMS is the age of a disk write from which its member counts as unable to vote.
const stalledMS = 1000

// EffectOfStop returns the effect of stopping the member id.
func EffectOfStop(id string, members []MemberHealth) api.StopEffect {
	e := api.StopEffect{MissingVoters: []string{}}
	voters, left, votes := 0, 0, false
	for _, m := range members {
		switch {
		case m.Role != "voter":
			continue
		case m.ID == id:
			votes = true
		case m.Healthy && m.Mode != nil && (m.DiskWriteAgeMS == nil || *m.DiskWriteAgeMS < stalledMS):
			left++
		default:
			e.MissingVoters = append(e.MissingVoters, m.ID)
		}
		voters++
	}
	if need := voters/2 + 1; votes && left < need {
		e.LosesQuorum = true
		e.Warning = fmt.Sprintf("stopping node %s would stop all trading: %d of %d voters would be left, and a quorum needs %d", id, left, voters, need)
		if len(e.MissingVoters) > 0 {
			e.Warning += "; not responding: " + strings.Join(e.MissingVoters, ", ")
		}
	}
	return e
}
