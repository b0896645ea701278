package main

var ofResuming = []mutant{
	{
		id: "X89", what: "a target resumes after a kill switch that was set and reset during the downtime",
		file: "internal/node/operator.go", judges: []string{"./internal/node:WaitingTargetResumes"},
		old: `Wall: began.Wall + since - began.Mono,`,
		new: `Wall: began.Wall,`,
	},
	{
		id: "X90", what: "a target resumes before the fills of the downtime",
		file: "strategy/internal/exec/recovery_resume.go", judges: []string{"./strategy:Resume"},
		old: `end := t.Apply(missed)`,
		new: `end := t.Apply(nil); t.Position = x.run.Blotter.Position(i)`,
	},
}
