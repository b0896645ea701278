package config

import (
	"regexp"
	"slices"
	"strings"
)

// Reject adds each line of err to f.Mistakes. The error comes from a component that was given the
// keys under section; "" is the whole file. It reports whether err is non-nil. f must come from Read.
func (f *File) Reject(section string, err error) bool {
	f.source.reject(section, err)
	f.Mistakes = f.source.errs
	f.Mistakes.sort()
	return err != nil
}

// Warn adds err, if it is not nil, to f.Warnings at the position of key.
func (f *File) Warn(key string, err error) {
	if err != nil {
		f.source.warn(f.source.at(key), key, strings.ReplaceAll(err.Error(), "\n", "; "), "")
		f.Warnings = append(f.Warnings, f.source.warnings[len(f.source.warnings)-1])
	}
}

// CheckParams is like Params, but adds the errors to f. path is the key of the parameters.
func (f *File) CheckParams(path string, r Raw, into any) {
	f.source.params(r, into, path)
	f.Reject(path, nil)
}

func (d *decoder) reject(section string, err error) {
	if err == nil {
		return
	}
	for line := range strings.Lines(err.Error()) {
		message := strings.TrimSpace(line)
		key := d.keyNamedIn(message, section)
		if !strings.Contains(message, key) {
			message = key + ": " + message
		}
		if !slices.ContainsFunc(d.errs, func(m ValidationError) bool { return m.Message == message }) {
			d.errorf(key, "%s", message)
		}
	}
}

// Validation errors name a field as "name = value" or "name is value".
var namedField = regexp.MustCompile(`([a-z][\w.\[\]]*) (?:=|is) `)

// keyNamedIn returns the only key under section that message names, or else section.
func (d *decoder) keyNamedIn(message, section string) string {
	match := namedField.FindStringSubmatch(message)
	if match == nil {
		return section
	}
	direct := join(section, match[1])
	if _, ok := d.positions[direct]; ok {
		return direct
	}
	if len(d.errs) >= maxPrinted {
		return section
	}
	var found []string
	suffix := "." + match[1]
	for path := range d.positions {
		if strings.HasPrefix(path, section) && (path == match[1] || strings.HasSuffix(path, suffix)) {
			found = append(found, path)
		}
	}
	if len(found) != 1 {
		return section
	}
	return found[0]
}
