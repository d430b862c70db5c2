package main

import (
	"fmt"
	"html"
	"slices"
	"strings"
)

// The dimensions of a chart, in its own units.
const (
	chartWidth  = 760
	chartMargin = 12
	labelHeight = 17  // a label stands above its bars, because its width depends on the reader's font
	valueWidth  = 110 // right of the longest bar
	barHeight   = 13
	barGap      = 2
	groupGap    = 8
	headHeight  = 58
)

// chartStyle has colours for light and dark mode. The chart draws its own background, because a page may be
// dark although the system is in light mode.
const chartStyle = `<style>
text{font:12px system-ui,sans-serif;fill:#1f2328}
.page{fill:#fff}
.title{font-size:14px;font-weight:600}
.faint{fill:#59636e}
.zabkeeper{fill:#0969da}.zookeeper{fill:#bc6c00}.floor{fill:#c8ccd1}
@media (prefers-color-scheme:dark){
.page{fill:#0d1117}text{fill:#e6edf3}.faint{fill:#9198a1}
.zabkeeper{fill:#4493f8}.zookeeper{fill:#db9a3c}.floor{fill:#4f5761}
}
</style>
`

// chart draws the medians of a section, if there are any. Every row has its own scale, so that small figures are
// readable too, unless tableRow.scale makes it share a scale with other rows.
func chart(s *section, p *report) (string, bool) {
	var b strings.Builder
	y := headHeight
	peers := slices.DeleteFunc(p.peers(), func(peer string) bool {
		return !slices.ContainsFunc(s.rows, func(r tableRow) bool { m, _ := measureOf(r.measure); return m.supports(peer) })
	})
	for _, r := range s.rows {
		if sum, ok := p.row(r.id); ok && len(sum.Medians) > 0 {
			y = chartGroup(&b, &r, sum, peers, y, s.scaleMax(&r, p))
		}
	}
	if b.Len() == 0 {
		return "", false
	}
	height := y - groupGap + chartMargin
	var head strings.Builder
	fmt.Fprintf(&head, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" `+
		`viewBox="0 0 %d %d" role="img" aria-label="%s">`+"\n",
		chartWidth, height, chartWidth, height, html.EscapeString(s.title))
	head.WriteString(chartStyle)
	fmt.Fprintf(&head, `<rect class="page" width="%d" height="%d" rx="6"/>`+"\n", chartWidth, height)
	writeText(&head, "title", chartMargin, 20, s.title)
	x := chartMargin
	for _, peer := range peers {
		fmt.Fprintf(&head, `<rect class="%s" x="%d" y="31" width="10" height="10"/>`+"\n", peer, x)
		writeText(&head, "", x+15, 40, peerTitle(peer))
		x += 95
	}
	writeText(&head, "faint", x, 40, "Each measure has its own scale.")
	return head.String() + b.String() + "</svg>\n", true
}

// scaleMax returns the largest figure on the scale of a row.
func (s *section) scaleMax(r *tableRow, p *report) (scaleMax float64) {
	for _, o := range s.rows {
		if sum, ok := p.row(o.id); ok && (o.id == r.id || o.scale != "" && o.scale == r.scale) {
			for _, v := range sum.Medians {
				scaleMax = max(scaleMax, v)
			}
		}
	}
	return scaleMax
}

// chartGroup draws a row below y and returns where the next one begins.
func chartGroup(b *strings.Builder, r *tableRow, s *summary, peers []string, y int, most float64) int {
	title := r.title
	if r.lowerIsBetter {
		title += " (less is better)"
	}
	writeText(b, "", chartMargin, y+barHeight-2, title)
	y += labelHeight
	for _, peer := range peers {
		v, ok := s.Medians[peer]
		if !ok {
			continue
		}
		width := 1.0
		if most > 0 {
			width = max(width, v/most*(chartWidth-chartMargin-valueWidth))
		}
		fmt.Fprintf(b, `<rect class="%s" x="%d" y="%d" width="%.1f" height="%d"/>`+"\n", peer, chartMargin, y,
			width, barHeight)
		writeText(b, "", chartMargin+int(width)+6, y+barHeight-2, r.format(v))
		y += barHeight + barGap
	}
	return y + groupGap
}

func writeText(b *strings.Builder, class string, x, y int, s string) {
	if class != "" {
		class = fmt.Sprintf(` class="%s"`, class)
	}
	fmt.Fprintf(b, `<text%s x="%d" y="%d">%s</text>`+"\n", class, x, y, html.EscapeString(s))
}
