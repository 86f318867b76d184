package main

import (
	"fmt"
	"html"
	"slices"
	"strconv"
	"strings"
)

// valkeyPicture returns Quord's shares of Valkey's throughput as a bar chart in SVG, or nil if one was not measured.
func valkeyPicture(r *results) []byte {
	const width, height, left, right, top, bottom = 760, 320, 44, 12, 76, 32
	single, pipelined := valkeyShares(r, 1), valkeyShares(r, 16)
	if single == nil || pipelined == nil {
		return nil
	}
	highest := 1.1 * max(1, slices.Max(single), slices.Max(pipelined))
	y := func(share float64) float64 { return height - bottom - share/highest*(height-top-bottom) }
	var b strings.Builder
	put := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	put(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" width="%[1]d" height="%[2]d" font-family="DejaVu Sans, Verdana, sans-serif" font-size="12">`, width, height)
	put(`<rect width="%d" height="%d" fill="#ffffff"/>`, width, height)
	put(`<text x="%d" y="22" font-size="15" font-weight="bold">Requests a second of one node, as a share of a Valkey that syncs every write</text>`, left)
	put(`<text x="%d" y="40" fill="#555555">%s</text>`, left, html.EscapeString(machine()))
	for share, stroke := range []string{"#555555", "#999999"} {
		put(`<path d="M%d %.1fH%d" stroke="%s"/>`, left, y(float64(share)), width-right, stroke)
		put(`<text x="%d" y="%.1f" text-anchor="end">%d</text>`, left-6, y(float64(share))+4, share)
	}
	column := float64(width-left-right) / float64(len(benchmarkTests))
	for i, test := range benchmarkTests {
		put(`<text x="%.1f" y="%d" text-anchor="middle">%s</text>`, left+(float64(i)+0.5)*column, height-bottom+18, test)
	}
	for k, series := range []struct {
		name, color string
		shares      []float64
	}{{"one at a time", "#1f5fa8", single}, {"16 in a pipeline", "#c2571a", pipelined}} {
		put(`<rect x="%d" y="51" width="11" height="11" fill="%s"/>`, left+k*300, series.color)
		put(`<text x="%d" y="61">%s: geometric mean %.2f</text>`, left+k*300+16, series.name, geometricMean(series.shares))
		bar := 0.4 * column
		for i, share := range series.shares {
			x := left + (float64(i)+0.1)*column + float64(k)*bar
			put(`<rect x="%.1f" y="%.1f" width="%.1f" height="%.1f" fill="%s"/>`, x, y(share), bar-1, y(0)-y(share), series.color)
			put(`<text x="%.1f" y="%.1f" text-anchor="middle" font-size="10">%.2f</text>`, x+bar/2, y(share)-4, share)
		}
	}
	put(`</svg>`)
	return []byte(b.String())
}

// growthPicture returns the multiples of some rows as a bar chart in SVG, or nil if one was not measured.
func growthPicture(r *results, rows []growthRow) []byte {
	const linear = manyNodes / fewNodes
	var bars []bar
	for _, g := range rows {
		few, ok1 := r.median(g.name, onFew)
		many, ok2 := r.median(g.name, onMany)
		if !ok1 || !ok2 {
			return nil
		}
		bars = append(bars, bar{g.name, many.perSecond / few.perSecond})
	}
	return barChart("The work of twelve nodes, as a multiple of that of three", "Operations for each second of processor time of the busiest node",
		"%.1f", bars, []bar{{"1: three nodes", 1}, {fmt.Sprint(linear, ": linear"), linear}})
}

// largePicture returns the shares in the first table of the group large as a bar chart in SVG, or nil if there are none.
func largePicture(figures string) []byte {
	const nameColumn, peerColumn, shareColumn = 1, 3, 4
	_, rest, _ := strings.Cut(figures, "|--")
	table, _, _ := strings.Cut(rest, "\n\n")
	var bars []bar
	for line := range strings.Lines(table) {
		cells := strings.Split(line, "|")
		if len(cells) <= shareColumn {
			continue
		}
		if share, err := strconv.ParseFloat(strings.TrimSpace(cells[shareColumn]), 64); err == nil {
			name := strings.TrimSpace(cells[nameColumn])
			if peer, _, named := strings.Cut(cells[peerColumn], ":"); named {
				name += " (" + strings.TrimSpace(peer) + ")"
			}
			bars = append(bars, bar{name, share})
		}
	}
	if bars == nil {
		return nil
	}
	return barChart("The rate of one node with millions of keys, as a share of its peer's", "The peer is Valkey unless named; all sync every write",
		"%.2f", bars, []bar{{"0", 0}, {"1: as fast as the peer", 1}})
}

// bar is a named number in a chart.
type bar struct {
	name  string
	value float64
}

// barChart returns horizontal bars in SVG, with a line at each mark. format is that of the bars' values.
func barChart(title, method, format string, bars, marks []bar) []byte {
	const width, right, top, row, bottom, letter = 760, 70, 62, 32, 34, 7
	left, highest := 200, 0.0
	for _, b := range slices.Concat(bars, marks) {
		left, highest = max(left, 20+letter*len(b.name)), max(highest, b.value)
	}
	end := top + row*len(bars)
	x := func(value float64) float64 { return float64(left) + value/highest*float64(width-left-right) }
	var b strings.Builder
	put := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	put(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" width="%[1]d" height="%[2]d" font-family="DejaVu Sans, Verdana, sans-serif" font-size="12">`, width, end+bottom)
	put(`<rect width="%d" height="%d" fill="#ffffff"/>`, width, end+bottom)
	put(`<text x="20" y="22" font-size="15" font-weight="bold">%s</text>`, html.EscapeString(title))
	put(`<text x="20" y="40" fill="#555555">%s</text>`, method)
	put(`<text x="20" y="54" fill="#555555">%s</text>`, html.EscapeString(machine()))
	for _, mark := range marks {
		put(`<path d="M%.1f %dV%d" stroke="#999999"/>`, x(mark.value), top-4, end+4)
		put(`<text x="%.1f" y="%d" text-anchor="middle" fill="#555555">%s</text>`, x(mark.value), end+20, mark.name)
	}
	for i, one := range bars {
		y := top + i*row
		put(`<text x="%d" y="%d" text-anchor="end">%s</text>`, left-8, y+row/2+4, one.name)
		put(`<rect x="%d" y="%d" width="%.1f" height="%d" fill="#1f5fa8"/>`, left, y+5, x(one.value)-x(0), row-10)
		put(`<rect x="%.1f" y="%d" width="34" height="16" fill="#ffffff"/>`, x(one.value)+2, y+row/2-8) // covers a mark
		put(`<text x="%.1f" y="%d">%s</text>`, x(one.value)+6, y+row/2+4, fmt.Sprintf(format, one.value))
	}
	put(`</svg>`)
	return []byte(b.String())
}
