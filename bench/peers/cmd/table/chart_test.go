package main

import (
	"encoding/xml"
	"slices"
	"testing"

	"github.com/failshut/failshut/bench/peers/peer"
)

func TestChartDrawsMediansToScale(t *testing.T) {
	all := slices.Concat(runs(channel, "pingpong", 100), runs(failshut, "pingpong", 900, 50, 40), runs(protoactor, "pingpong", 200),
		[]peer.Figures{{System: "goakt", Mode: "pingpong", Senders: 1, Failed: true, Note: "<failed>"}})
	var svg struct {
		Texts []string `xml:"text"`
		Rects []struct {
			Width float64 `xml:"width,attr"`
		} `xml:"rect"`
	}
	if err := xml.Unmarshal([]byte(chart(all)), &svg); err != nil {
		t.Fatal(err)
	}
	var widths []float64
	for _, r := range svg.Rects[1:] { // the first is the background
		widths = append(widths, r.Width/barWidth)
	}
	if want := []float64{0.5, 0.25, 1, 0}; !slices.Equal(widths, want) {
		t.Errorf("relative bar widths = %v, want %v", widths, want)
	}
	for _, want := range []string{"100ns", "50ns (0.5 × channel)", "<failed>"} {
		if !slices.Contains(svg.Texts, want) {
			t.Errorf("labels %q lack %q", svg.Texts, want)
		}
	}
}
