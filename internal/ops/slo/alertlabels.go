package slo

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"github.com/failshut/failshut/internal/telemetry/series"
)

// addedLabel gives an alert a label that its metric lacks, so that alerts with one cause can be
// matched. Its two methods must agree.
type addedLabel interface {
	promQL(p *Policy, expr string) string
	addTo(all []labels, snap series.Snapshot)
}

// labelPart copies the first group of a pattern from one label to another.
type labelPart struct {
	to, from string
	pattern  *regexp.Regexp
}

var (
	accountOfScope    = labelPart{"account", "scope", regexp.MustCompile(`^([^/]+)/.*$`)}
	venueOfInstrument = labelPart{"venue", "instrument", regexp.MustCompile(`^.*@(.+)$`)}
)

func (x labelPart) promQL(_ *Policy, expr string) string {
	return fmt.Sprintf("label_replace(%s,\n  %q, \"$1\", %q, %q)", expr, x.to, x.from, x.pattern)
}

func (x labelPart) addTo(all []labels, _ series.Snapshot) {
	for _, l := range all {
		if m := x.pattern.FindStringSubmatch(l[x.from]); m != nil {
			l[x.to] = m[1]
		}
	}
}

// venueOfAccount adds the account's venue, if the node reports it.
type venueOfAccount struct{}

var accountInfo = metric("account_info")

func (venueOfAccount) promQL(p *Policy, expr string) string {
	return fmt.Sprintf("(\n  (%s)\n  * on (instance, account) group_left (venue) %s\n  or on (instance, account) (%[1]s)\n)", expr, accountInfo.promQL(p.job))
}

func (venueOfAccount) addTo(all []labels, snap series.Snapshot) {
	venues := map[string]string{}
	for _, s := range accountInfo.in(snap) {
		venues[s.Labels["account"]] = s.Labels["venue"]
	}
	for _, l := range all {
		if venue, ok := venues[l["account"]]; ok {
			l["venue"] = venue
		}
	}
}

// nodeIn returns the ID of the scraped node, or known if the scrape lacks it.
func nodeIn(snap series.Snapshot, known string) string {
	if info := metric("node_info").in(snap); len(info) > 0 {
		return info[0].Labels["node"]
	}
	return known
}

// placeholder matches the parts of a summary that are replaced: {node}, {LABEL}, and " {WORDS ?LABEL}",
// which is left out if the alert lacks that label.
var placeholder = regexp.MustCompile(`\{(\w+)\}| \{([\w ]+ )\?(\w+)\}`)

// expand replaces each placeholder of the summary with the result of value for its name. words is empty
// unless the placeholder is optional.
func (r rule) expand(value func(words, name string) string) string {
	return placeholder.ReplaceAllStringFunc(r.summary, func(p string) string {
		m := placeholder.FindStringSubmatch(p)
		return value(m[2], m[1]+m[3])
	})
}

// summaryFor returns the summary of one alert, without its detail.
func (r rule) summaryFor(node string, l labels) string {
	return r.expand(func(words, name string) string {
		switch {
		case name == "node":
			return cmp.Or(node, "(unknown)")
		case words != "" && l[name] != "":
			return " " + words + l[name]
		}
		return l[name]
	})
}

// summaryTemplate returns the same for Prometheus, which knows a node by its instance label.
func (r rule) summaryTemplate() string {
	return r.expand(func(words, name string) string {
		switch {
		case name == "node":
			name = "instance"
		case words != "":
			return "{{ with $labels." + name + " }} " + words + "{{ . }}{{ end }}"
		}
		return "{{ $labels." + name + " }}"
	})
}

// severityOf returns the severity of one alert.
func (p *Policy) severityOf(r rule, l labels) string {
	for _, o := range p.objectives {
		if r.byObjective && o.name == l["slo"] {
			return cmp.Or(o.severity, r.severity)
		}
	}
	return r.severity
}

// severityTemplate returns the severity for Prometheus, as YAML. It must agree with severityOf.
func (p *Policy) severityTemplate(r rule) string {
	if !r.byObjective {
		return r.severity
	}
	tickets := p.objectivePattern(func(o objective) bool { return o.severity == ticket })
	return fmt.Sprintf(`'{{ if match "^(%s)$" $labels.slo }}%s{{ else }}%s{{ end }}'`, tickets, ticket, r.severity)
}

// objectivePattern returns a regular expression for the names of the selected objectives.
func (p *Policy) objectivePattern(selected func(objective) bool) string {
	var names []string
	for _, o := range p.objectives {
		if selected(o) {
			names = append(names, o.name)
		}
	}
	return strings.Join(names, "|")
}
