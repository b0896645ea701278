package telemetry

import (
	"strings"

	"github.com/failshut/failshut/supervision"
)

// PathLabels maps supervision tree paths to a bounded set of label values. A static child is labelled
// with its path, and instances of a simple_one_for_one supervisor with their template's path. The
// name of any other dynamic child becomes "*", as in venues/*/orders.
type PathLabels struct{ root *labelNode }

type labelNode struct {
	label string
	kids  map[string]*labelNode
	rest  *labelNode // matches any name that is not in the spec
}

// NewPathLabels builds the labels for spec. rosters lists the dynamic children by the path of their
// supervisor.
func NewPathLabels(spec *supervision.Spec, rosters map[string][]supervision.Child) *PathLabels {
	p := &PathLabels{newLabelNode("")}
	p.root.label = spec.Name
	p.root.add("", spec)
	for path, children := range rosters {
		at := p.at(path)
		for i := range children {
			if sub := children[i].Sub; sub != nil {
				at.rest.add(at.rest.label, sub)
			}
		}
	}
	return p
}

// newLabelNode returns a node with a wildcard child.
func newLabelNode(label string) *labelNode {
	return &labelNode{label: label, kids: map[string]*labelNode{}, rest: &labelNode{label: below(label, "*")}}
}

func below(label, name string) string {
	if label == "" {
		return name
	}
	return label + "/" + name
}

// add adds the children of sub below p, whose path is given.
func (p *labelNode) add(path string, sub *supervision.Spec) {
	if p.kids == nil {
		p.kids, p.rest = map[string]*labelNode{}, &labelNode{label: below(path, "*")}
	}
	for i := range sub.Children {
		c := &sub.Children[i]
		kid := p.kids[c.Name]
		if kid == nil {
			kid = newLabelNode(below(path, c.Name))
			p.kids[c.Name] = kid
		}
		if c.Sub != nil {
			kid.add(kid.label, c.Sub)
		}
		if sub.Strategy == supervision.SimpleOneForOne {
			p.rest = kid
		}
	}
}

// Of returns the label for path without allocating. Both "" and the root's name denote the root.
func (p *PathLabels) Of(path string) string { return p.at(path).label }

func (p *PathLabels) at(path string) *labelNode {
	at := p.root
	if path == "" || path == at.label {
		return at
	}
	for path != "" {
		name, rest, _ := strings.Cut(path, "/")
		next := at.kids[name]
		if next == nil {
			next = at.rest
		}
		if next == nil {
			return at // the path is deeper than any spec
		}
		at, path = next, rest
	}
	return at
}
