package api

import (
	"fmt"
	"strings"
)

// stalledMS is the age of a disk write from which its member counts as unable to vote.
const stalledMS = 1000

// StopEffect says whether the cluster would have a quorum without a node.
type StopEffect struct {
	LosesQuorum   bool     `json:"loses_quorum"`
	MissingVoters []string `json:"missing_voters"`
	Warning       string   `json:"warning"` // empty unless LosesQuorum
}

// EffectOfStop returns the effect of stopping the node that gave the response. It uses only fields
// that every release reports.
func (c Cluster) EffectOfStop() StopEffect {
	e := StopEffect{MissingVoters: []string{}}
	voters, left, votes := 0, 0, false
	for _, m := range c.Nodes {
		switch {
		case m.Role != "voter":
			continue
		case m.ID == c.Node:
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
		e.Warning = fmt.Sprintf("stopping node %s would stop all trading: %d of %d voters would be left, and a "+
			"quorum needs %d", c.Node, left, voters, need)
		if len(e.MissingVoters) > 0 {
			e.Warning += "; not responding: " + strings.Join(e.MissingVoters, ", ")
		}
	}
	return e
}
