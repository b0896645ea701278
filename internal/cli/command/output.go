package command

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/failshut/failshut/internal/util/safetext"
	"github.com/failshut/failshut/internal/util/texttable"
)

// Preformatted is a table view that is printed as it is.
type Preformatted string

// Print prints v on stdout, in the format that --output selects. A closed pipe is no error, so that
// the exit status still tells the command's result.
func (env *Env) Print(v any) error {
	env.flushOutput()
	defer env.flushOutput()
	if err := printResult(env.Stdout, env.Output, v); !errors.Is(err, syscall.EPIPE) {
		return err
	}
	return nil
}

// PrintView prints result if --output selects JSON, and otherwise view.
func (env *Env) PrintView(result, view any) error {
	if env.Output == "json" {
		return env.Print(result)
	}
	return env.Print(view)
}

// printResult prints v as one JSON object, or as a table derived from that object.
func printResult(w io.Writer, format string, v any) error {
	if text, ok := v.(Preformatted); ok {
		_, err := io.WriteString(w, string(text))
		return err
	}
	b, err := json.Marshal(v)
	if err != nil {
		return fmt.Errorf("encode output: %w", err)
	}
	if format == "json" {
		_, err = fmt.Fprintf(w, "%s\n", b)
		return err
	}
	tree, err := parseOrdered(b)
	if err != nil {
		return fmt.Errorf("format output as a table: %w", err)
	}
	object, _ := tree.([]member)
	if view := textViews[schemaOf(b)]; view != nil {
		if arranged, err := view(b); err == nil { // otherwise every field is shown, as it was sent
			object = arranged
		}
	}
	return drawTable(w, object)
}

// schemaOf returns the schema of a JSON result, or "" if it has none.
func schemaOf(body []byte) string {
	var head struct{ Schema string }
	_ = json.Unmarshal(body, &head) // what is not an object has no schema
	return head.Schema
}

// member is one field of a JSON object.
type member struct {
	key   string
	value any
}

// parseOrdered parses JSON and preserves key order. Objects become []member, arrays become []any,
// and all other values become strings.
func parseOrdered(b []byte) (any, error) {
	d := json.NewDecoder(bytes.NewReader(b))
	d.UseNumber()
	return orderedValue(d)
}

func orderedValue(d *json.Decoder) (any, error) {
	t, err := d.Token()
	if err != nil {
		return nil, err
	}
	switch x := t.(type) {
	case json.Delim:
		if x == '{' {
			return orderedObject(d)
		}
		return orderedList(d)
	case nil:
		return absent, nil
	default:
		return fmt.Sprint(x), nil
	}
}

func orderedObject(d *json.Decoder) (any, error) {
	out := []member{}
	for d.More() {
		k, err := d.Token()
		if err != nil {
			return nil, err
		}
		v, err := orderedValue(d)
		if err != nil {
			return nil, err
		}
		out = append(out, member{fmt.Sprint(k), v})
	}
	_, err := d.Token()
	return out, err
}

func orderedList(d *json.Decoder) (any, error) {
	out := []any{}
	for d.More() {
		v, err := orderedValue(d)
		if err != nil {
			return nil, err
		}
		out = append(out, v)
	}
	_, err := d.Token()
	return out, err
}

// drawTable prints the non-empty fields of an object one per line, followed by a table for each
// list of objects.
func drawTable(w io.Writer, object []member) error {
	var fields, tables bytes.Buffer
	drawObject(&fields, &tables, "", object)
	tw := tabwriter.NewWriter(w, 0, 4, 2, ' ', 0)
	if _, err := tw.Write(append(fields.Bytes(), tables.Bytes()...)); err != nil {
		return err
	}
	return tw.Flush()
}

func drawObject(fields, tables io.Writer, prefix string, object []member) {
	for _, m := range object {
		name := cmp.Or(labels[prefix+m.key], prefix+label(m.key))
		switch nested, ok := m.value.([]member); {
		case m.key == "schema":
		case ok && !slices.Contains(mapFields, m.key):
			drawObject(fields, tables, name+" ", nested)
		case isTable(m.value):
			drawRows(tables, name, m.value.([]any))
		case cell(m) == absent && (m.key == "orders" || m.key == "positions"):
			_, _ = fmt.Fprintf(fields, "%s\tnone\n", name)
		case cell(m) != absent:
			text := cell(m)
			if len(text) > maxListWidth {
				text = strings.Join(items(m), "\n\t")
			}
			_, _ = fmt.Fprintf(fields, "%s\t%s\n", name, text)
		}
	}
}

func isTable(v any) bool {
	list, ok := v.([]any)
	if !ok || len(list) == 0 {
		return false
	}
	_, rows := list[0].([]member)
	return rows
}

// drawRows prints a list of objects as a table, without the columns that are empty in every row.
func drawRows(w io.Writer, name string, rows []any) {
	var keys []string
	filled := map[string]bool{}
	cells := make([]map[string]string, len(rows)+1) // the headings come first
	cells[0] = map[string]string{}
	for i, row := range rows {
		object, _ := row.([]member)
		cells[i+1] = map[string]string{}
		for _, m := range object {
			if !slices.Contains(keys, m.key) {
				keys, cells[0][m.key] = append(keys, m.key), strings.ToUpper(label(m.key))
			}
			if text := cell(m); text != absent {
				cells[i+1][m.key], filled[m.key] = text, true
			}
		}
	}
	slices.SortStableFunc(keys, func(a, b string) int {
		return cmp.Compare(slices.Index(lastColumns[name], a), slices.Index(lastColumns[name], b))
	})
	_, _ = fmt.Fprintf(w, "\n%s\n", name)
	for _, row := range cells {
		var line []string
		for _, key := range keys {
			if filled[key] {
				line = append(line, cmp.Or(row[key], absent))
			}
		}
		_, _ = fmt.Fprintln(w, strings.Join(line, "\t"))
	}
}

// cell formats the value of a field on one line.
func cell(m member) string {
	separator := ", "
	if isTable(m.value) {
		separator = "; "
	}
	return cmp.Or(strings.Join(items(m), separator), absent)
}

// items formats each element of a list or object, or a single scalar value.
func items(m member) (out []string) {
	switch v := m.value.(type) {
	case []member:
		for _, field := range v {
			if slices.Contains(mapFields, m.key) {
				out = append(out, safetext.Line(field.key)+"="+cell(member{value: field.value}))
			} else {
				out = append(out, label(field.key)+"="+cell(field))
			}
		}
	case []any:
		for _, item := range v {
			out = append(out, cell(member{value: item}))
		}
	case string:
		out = []string{safetext.Line(formatValue(m.key, v))}
	}
	return out
}

const (
	absent       = "-" // shown for null and empty values
	maxListWidth = 100 // a longer list is printed one item per line
)

// lastColumns follow all other columns of a table, also those that only a later row has. Scripts that
// split the older columns by position thus keep working.
var lastColumns = map[string][]string{"positions": {"stops", "take_profits"}}

// mapFields are the JSON objects whose keys are data, such as symbols. Those keys are not reworded.
var mapFields = []string{"by_type", "dropped", "faults", "formats", "modules", "params", "positions", "refused", "schemas", "state_changes", "states"}

// labels holds the headings of the JSON fields whose names do not explain themselves.
var labels = map[string]string{
	"at": "time", "avg": "avg price", "brief": "summary", "charges": "usage", "cum": "filled",
	"doubts": "in doubt after", "elsewhere": "accounts not shown", "free_bytes": "free space", "frozen": "shutting down", "held": "max fillable",
	"held_after": "max fillable after", "held_before": "max fillable before", "judged": "checked",
	"last_end": "last exit", "latches": "active trips", "left_ms": "time left",
	"permission": "lease", "rss_bytes": "peak memory", "seed_hash": "initial limits hash",
	"seed_hash_differs": "initial limits differ", "shut_at": "closed at", "unknown": "unknown orders",
	"unstopped": "failed to stop", "use": "type", "whole": "journal fully read", "why": "reasons", "zombies": "failed to stop",
	"a second": "ops/s", "floor": "noise floor", "wanted": "target",
	"approval have": "approvals given", "approval needed": "approvals needed",
}

// label returns the heading for a JSON field. It drops a unit suffix because the value shows the unit.
func label(key string) string {
	name := strings.TrimSuffix(strings.TrimSuffix(key, "_ms"), "_ns")
	return cmp.Or(labels[key], safetext.Line(strings.ReplaceAll(name, "_", " ")))
}

// formatValue makes times, durations, sizes, PnL and statuses readable, going by the last word of
// the field name. It returns all other values unchanged, so prices and quantities stay exact.
func formatValue(key, text string) string {
	n, err := strconv.ParseFloat(text, 64)
	switch word := key[strings.LastIndex(key, "_")+1:]; {
	case word == "at", word == "since", word == "time", strings.HasPrefix(key, "virtual_"):
		return FormatTime(text)
	case key == "status" && orderStatuses[text] != "":
		return orderStatuses[text] + " (" + text + ")"
	case err != nil:
	case word == "ms":
		return formatDuration(time.Duration(n * 1e6))
	case word == "ns":
		return formatDuration(time.Duration(n))
	case word == "bytes" && n >= 1<<30:
		return round(n/(1<<30)) + " GiB"
	case word == "bytes" && n < 1<<20:
		return round(n/(1<<10)) + " KiB"
	case word == "bytes":
		return round(n/(1<<20)) + " MiB"
	case word == "op", key == "cost", key == "realised", key == "unrealised", key == "total", key == "fees", key == "net":
		return round(n)
	}
	return text
}

// FormatTime formats an RFC 3339 time or a nanosecond timestamp to the millisecond.
func FormatTime(text string) string {
	t, err := time.Parse(time.RFC3339Nano, text)
	if ns, notNumber := strconv.ParseInt(text, 10, 64); notNumber == nil {
		t, err = time.Unix(0, ns), nil
	}
	switch {
	case err != nil:
		return text
	case t.UTC().Year() == 1970: // ITCH files count from midnight and have no date
		return t.UTC().Format("15:04:05.000")
	}
	return t.UTC().Format("2006-01-02 15:04:05.000 UTC")
}

// formatDuration rounds d to three significant digits, but never to more than a second.
func formatDuration(d time.Duration) string {
	step := time.Nanosecond
	for step < time.Second && d.Abs() >= 1000*step {
		step *= 10
	}
	return d.Round(step).String()
}

// round keeps two decimal places, or two significant digits below 0.01, so that an amount
// in a currency such as BTC is not shown as zero.
func round(n float64) string {
	if n == 0 || math.Abs(n) >= 0.01 {
		return strconv.FormatFloat(n, 'f', 2, 64)
	}
	return strconv.FormatFloat(n, 'f', 1-int(math.Floor(math.Log10(math.Abs(n)))), 64)
}

// TerminalWidth is the number of columns that benchmark output may use.
const TerminalWidth = 80

// PrintFitted prints the same fields and tables as Print, within TerminalWidth.
func PrintFitted(w io.Writer, view any) error {
	if _, ok := view.(Preformatted); ok {
		return printResult(w, "table", view)
	}
	b, err := json.Marshal(view)
	if err != nil {
		return fmt.Errorf("encode output: %w", err)
	}
	tree, err := parseOrdered(b)
	if err != nil {
		return fmt.Errorf("format output as a table: %w", err)
	}
	object, _ := tree.([]member)
	var fields, tables strings.Builder
	drawObject(&fields, &tables, "", object)
	var out strings.Builder
	out.WriteString(texttable.Format(cellsOf(fields.String()), 1, TerminalWidth))
	for table := range strings.SplitSeq(strings.TrimSpace(tables.String()), "\n\n") {
		name, text, _ := strings.Cut(table, "\n")
		rows := cellsOf(text)
		if len(rows) == 0 {
			continue
		}
		if name == "notes" { // a list, without its heading
			rows = rows[1:]
			for i := range rows {
				rows[i] = append([]string{"-"}, rows[i]...)
			}
		}
		keys := cmp.Or(slices.Index(rows[0], "CASE")+1, 1)
		out.WriteString("\n" + name + "\n" + texttable.Format(rows, keys, TerminalWidth))
	}
	_, err = io.WriteString(w, out.String())
	return err
}

// cellsOf splits lines of tab-separated cells.
func cellsOf(text string) (rows [][]string) {
	for line := range strings.Lines(text) {
		rows = append(rows, strings.Split(strings.TrimSuffix(line, "\n"), "\t"))
	}
	return rows
}
