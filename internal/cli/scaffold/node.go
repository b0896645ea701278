package scaffold

import (
	"bytes"
	"embed"
	"text/template"

	"github.com/failshut/failshut/internal/config"
)

//go:embed *.yaml.tmpl
var configTemplates embed.FS

// Node describes a node file for the built-in simulated exchange.
type Node struct {
	Data     string // data directory, relative to the file
	Strategy string
	Params   string // a YAML mapping on one line; may be empty
	Bars     bool   // the strategy reads bars
	Symbols  []string
	Token    Token // for the web console
}

// SellsShort reports whether the file has to allow short sales.
func (n Node) SellsShort() bool { return sellsShort(n.Strategy) }

// sellsShort reports whether name is an example strategy that sells what it does not hold.
func sellsShort(name string) bool { return name == "quoter" }

// Text returns the contents of the file.
func (n Node) Text() ([]byte, error) { return render("node.yaml.tmpl", n) }

func render(name string, data any) ([]byte, error) {
	t, err := template.New(name).Funcs(template.FuncMap{"quote": config.Quote}).ParseFS(configTemplates, name)
	if err != nil {
		return nil, err
	}
	var text bytes.Buffer
	err = t.Execute(&text, data)
	return text.Bytes(), err
}
