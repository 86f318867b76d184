package main

import (
	"fmt"
	"html"
	"slices"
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
	put(`<text x="%d" y="22" font-size="15" font-weight="bold">Requests a second of one node, as a share of Valkey's</text>`, left)
	put(`<text x="%d" y="40" fill="#555555">redis-benchmark; both sync every write. %s</text>`, left, html.EscapeString(machine()))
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

// growthPicture returns the multiples of the group growth as a bar chart in SVG, or nil if one was not measured.
func growthPicture(r *results) []byte {
	const width, left, right, top, row, bottom = 760, 200, 40, 62, 32, 34
	const linear = manyNodes / fewNodes
	var multiples []float64
	for _, g := range growthRows {
		multiple, _, ok := (&goal{system: g.name, load: onMany, peer: g.name, other: onFew}).reached(r)
		if !ok {
			return nil
		}
		multiples = append(multiples, multiple)
	}
	end := top + row*len(multiples)
	x := func(multiple float64) float64 {
		return left + multiple/max(linear, slices.Max(multiples))*(width-left-right)
	}
	var b strings.Builder
	put := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	put(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" width="%[1]d" height="%[2]d" font-family="DejaVu Sans, Verdana, sans-serif" font-size="12">`, width, end+bottom)
	put(`<rect width="%d" height="%d" fill="#ffffff"/>`, width, end+bottom)
	put(`<text x="20" y="22" font-size="15" font-weight="bold">The work of twelve nodes, as a multiple of that of three</text>`)
	put(`<text x="20" y="40" fill="#555555">Operations for each second of processor time of the busiest node. %s</text>`, html.EscapeString(machine()))
	for _, mark := range []struct {
		at   float64
		name string
	}{{1, "1: three nodes"}, {linear, fmt.Sprint(linear, ": linear")}} {
		put(`<path d="M%.1f %dV%d" stroke="#999999"/>`, x(mark.at), top-4, end+4)
		put(`<text x="%.1f" y="%d" text-anchor="middle" fill="#555555">%s</text>`, x(mark.at), end+20, mark.name)
	}
	for i, multiple := range multiples {
		y := top + i*row
		put(`<text x="%d" y="%d" text-anchor="end">%s</text>`, left-8, y+row/2+4, growthRows[i].name)
		put(`<rect x="%d" y="%d" width="%.1f" height="%d" fill="#1f5fa8"/>`, left, y+5, x(multiple)-left, row-10)
		put(`<rect x="%.1f" y="%d" width="28" height="16" fill="#ffffff"/>`, x(multiple)+2, y+row/2-8) // covers a mark
		put(`<text x="%.1f" y="%d">%.1f</text>`, x(multiple)+6, y+row/2+4, multiple)
	}
	put(`</svg>`)
	return []byte(b.String())
}
