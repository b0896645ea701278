package config

import "reflect"

// Decode decodes a YAML file that another package defines over the struct that into points to. The
// struct uses the tags of this package. The caller adds its own errors with Reject, then checks Err.
func Decode(name string, src []byte, into any) *File {
	d := &decoder{positions: map[string]position{}, bare: true}
	if root := d.document(src); root != nil {
		v := reflect.ValueOf(into).Elem()
		d.schema = schemaOf(v.Type())
		d.fields(root, v, "")
	}
	d.errs.sort()
	return &File{Name: name, Mistakes: d.errs, source: d}
}
