package config

import "reflect"

// ReadFaults reads a file that contains only the faults section of a venue file. The faults may
// refer to the sessions and symbols of x. Errors are sorted by position, and the faults are valid
// only if there are none.
func ReadFaults(src []byte, x *Exchange) ([]Fault, Mistakes) {
	var file struct {
		Faults []Fault `yaml:"faults"`
	}
	d := &decoder{positions: map[string]position{}, bare: true}
	if root := d.document(src); root != nil {
		d.schema = schemaOf(reflect.TypeOf(file))
		d.fields(root, reflect.ValueOf(&file).Elem(), "")
		d.checkFaults(
			file.Faults, namesOf(x.Sessions, func(t Target) string { return t.Target }),
			namesOf(x.Instruments, func(q Quoted) string { return string(q.Symbol) }),
		)
	}
	d.errs.sort()
	return file.Faults, d.errs
}
