package config

import (
	"fmt"
	"reflect"

	"github.com/goccy/go-yaml/ast"

	"github.com/failshut/failshut/risk"
)

type limitsFile struct {
	Limits []LimitRow `yaml:"limits"`
}

// limitsOnly returns the mapping that holds the key limits if the file has nothing else, at its top
// or under risk. Otherwise it returns nil.
func limitsOnly(m *ast.MappingNode) *ast.MappingNode {
	for range 2 {
		if m == nil || len(m.Values) != 1 {
			break
		}
		switch key, _ := keyOf(m.Values[0]); key {
		case "limits":
			return m
		case "risk":
			m = mappingOf(m.Values[0].Value)
		}
	}
	return nil
}

// readLimits checks the scopes, measures and values of limit rows. Names and missing limits can only
// be checked in a node file, which has the entitlements.
func (d *decoder) readLimits(f *File, m *ast.MappingNode) {
	var file limitsFile
	d.fields(m, reflect.ValueOf(&file).Elem(), "risk")
	f.Node = &Node{Risk: Risk{Limits: file.Limits}}
	distinct(d, file.Limits, "risk.limits", ".scope", func(r LimitRow) string { return r.Scope })
	for i, row := range file.Limits {
		if _, err := risk.ParseScope(row.Scope, true); row.Scope != "" {
			d.reject(fmt.Sprintf("risk.limits[%d].scope", i), err)
		}
	}
	if len(d.errs) == 0 {
		d.checkLimits(f)
	}
}
