package main

import (
	"cmp"
	"fmt"
	"html"
	"runtime"
	"strings"

	"github.com/failshut/failshut/bench/peers/peer"
)

// charted lists the workloads that the chart shows, one panel each.
var charted = []load{{mode: "throughput", senders: 1}, {mode: "throughput", senders: 4}, {mode: "pingpong", senders: 1}}

// Chart dimensions, in pixels.
const (
	chartWidth = 760
	barLeft    = 230
	barWidth   = 340
	rowHeight  = 20
)

// chart renders the median runs as SVG bars. Each panel has its own linear scale from zero.
func chart(all []peer.Figures) string {
	var body strings.Builder
	y := 44
	for _, l := range charted {
		y = panel(&body, all, l, y+2*rowHeight)
	}
	const title = "Mailbox cost beside Go channels and other actor libraries"
	return fmt.Sprintf(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %[1]d %[2]d" width="%[1]d" height="%[2]d" role="img" font-family="sans-serif" font-size="12" fill="#222">
<title>%[3]s</title>
<rect width="%[1]d" height="%[2]d" fill="#fff"/>
<text x="12" y="24" font-size="16">%[3]s</text>
<text x="12" y="44" fill="#666">Shorter is better. Median runs, 32-byte messages, %[4]d cores, %[5]s.</text>
%[6]s</svg>
`, chartWidth, y+rowHeight, title, runtime.NumCPU(), html.EscapeString(runtime.Version()), body.String())
}

// panel draws one workload with its heading at y, and returns the position of its last row.
func panel(b *strings.Builder, all []peer.Figures, l load, y int) int {
	var rows []peer.Figures
	longest := 0.0
	for _, s := range systems {
		if f, ok := median(all, s.name, l); ok && s.name != spinning {
			rows, longest = append(rows, f), max(longest, first(f))
		}
	}
	base, _ := median(all, channel, l)
	fmt.Fprintf(b, `<text x="12" y="%d" font-weight="bold">%s</text>`+"\n", y, html.EscapeString(l.String()))
	for _, f := range rows {
		y += rowHeight
		width, label := barWidth*over(first(f), longest), cmp.Or(nanos(first(f)), f.Note)
		if r := ratio(over(first(f), first(base))); r != "" && f.System != channel {
			label += " (" + r + " × channel)"
		}
		fmt.Fprintf(b, `<text x="%d" y="%d" text-anchor="end">%s</text>`, barLeft-8, y, html.EscapeString(f.System))
		fmt.Fprintf(b, `<rect x="%d" y="%d" width="%.1f" height="14" fill="%s"/>`, barLeft, y-11, width, colour(f.System))
		fmt.Fprintf(b, `<text x="%.1f" y="%d">%s</text>`+"\n", barLeft+width+6, y, html.EscapeString(label))
	}
	return y
}

func colour(system string) string {
	switch {
	case system == channel:
		return "#444"
	case strings.HasPrefix(system, failshut):
		return "#1f6f9f"
	}
	return "#aaa"
}
