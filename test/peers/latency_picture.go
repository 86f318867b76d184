package main

import (
	"fmt"
	"html"
	"math"
	"strconv"
	"strings"
)

// latencyCurve has the SETs of one system in the table of the group latency.
type latencyCurve struct {
	name, color string
	points      []latencyPoint
	saturation  float64 // the rate of its answers when it fell behind, or 0
}

// latencyPoint has p50 and p99.9 at a rate, in milliseconds.
type latencyPoint struct {
	rate float64
	ms   [2]float64
}

func latencyCurves(figures string) []latencyCurve {
	curves := []latencyCurve{{name: quordThree, color: "#1f5fa8"}, {name: "Valkey, 2 synced replicas, WAIT 1", color: "#c2571a"}}
	number := func(cell string) float64 {
		x, _ := strconv.ParseFloat(strings.TrimSpace(cell), 64) // 0 for an empty cell
		return x
	}
	for line := range strings.Lines(figures) {
		if !strings.HasPrefix(line, "| SET |") {
			continue
		}
		cells := strings.Split(line, "|")[2:]
		for i := range curves {
			c, p50, p999 := &curves[i], cells[1+2*i], cells[2+2*i]
			if _, rate, ok := strings.Cut(p50, saturated); ok {
				c.saturation = number(rate)
			} else if number(p50) > 0 {
				c.points = append(c.points, latencyPoint{number(cells[0]), [2]float64{number(p50), max(number(p50), number(p999))}})
			}
		}
	}
	return curves
}

// latencyPicture returns the table of the group latency as a line chart in SVG, or nil if no system has kept up with any rate.
func latencyPicture(figures string) []byte {
	const width, height, left, right, top, bottom = 760, 420, 72, 36, 96, 48
	curves := latencyCurves(figures)
	fastest, shortest, longest := 0.0, math.Inf(1), 0.0
	for _, c := range curves {
		fastest = max(fastest, c.saturation)
		for _, p := range c.points {
			fastest, shortest, longest = max(fastest, p.rate), min(shortest, p.ms[0]), max(longest, p.ms[1])
		}
	}
	if longest == 0 {
		return nil
	}
	step := 1000.0
	for i := 0; fastest > 8*step; i++ {
		step *= []float64{2, 2.5, 2}[i%3]
	}
	end, low, high := step*math.Ceil(fastest/step), math.Floor(math.Log10(shortest)), math.Floor(math.Log10(longest))+1
	x := func(rate float64) float64 { return left + rate/end*(width-left-right) }
	y := func(ms float64) float64 { return height - bottom - (math.Log10(ms)-low)/(high-low)*(height-top-bottom) }

	var b strings.Builder
	put := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	put(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" width="%[1]d" height="%[2]d" font-family="DejaVu Sans, Verdana, sans-serif" font-size="12">`, width, height)
	put(`<rect width="%d" height="%d" fill="#ffffff"/>`, width, height)
	put(`<text x="20" y="22" font-size="15" font-weight="bold">The latency of SET over the offered load</text>`)
	put(`<text x="20" y="40" fill="#555555">%s</text>`, html.EscapeString(machine()))
	for power := low; power <= high; power++ {
		for _, factor := range []float64{1, 2, 5} {
			if ms := factor * math.Pow(10, power); power < high || factor == 1 {
				put(`<path d="M%d %.1fH%d" stroke="#e4e4e4"/>`, left, y(ms), width-right)
				put(`<text x="%d" y="%.1f" text-anchor="end">%s ms</text>`, left-6, y(ms)+4, strconv.FormatFloat(ms, 'f', max(0, int(-power)), 64))
			}
		}
	}
	put(`<path d="M%d %dV%dH%d" stroke="#555555" fill="none"/>`, left, top, height-bottom, width-right)
	for rate := 0.0; rate <= end; rate += step {
		put(`<text x="%.1f" y="%d" text-anchor="middle">%.0f</text>`, x(rate), height-bottom+18, rate)
	}
	put(`<text x="%.1f" y="%d" text-anchor="middle" fill="#555555">SETs that are due in a second</text>`, x(end/2), height-10)
	for i, c := range curves {
		legend := 62 + 18*i
		put(`<text x="20" y="%d" fill="%s" font-weight="bold">%s</text>`, legend, c.color, c.name)
		for k, line := range []struct{ name, dashes string }{{"p50", "none"}, {"p99.9", "6 4"}} {
			stroke := fmt.Sprintf(`stroke="%s" stroke-width="2" stroke-dasharray="%s" fill="none"`, c.color, line.dashes)
			put(`<path d="M%d %dh26" %s/><text x="%d" y="%d">%s</text>`, 300+90*k, legend-4, stroke, 332+90*k, legend, line.name)
			var points strings.Builder
			for _, p := range c.points {
				fmt.Fprintf(&points, "%.1f,%.1f ", x(p.rate), y(p.ms[k]))
				put(`<circle cx="%.1f" cy="%.1f" r="3" fill="%s"/>`, x(p.rate), y(p.ms[k]), c.color)
			}
			put(`<polyline points="%s" %s/>`, strings.TrimSpace(points.String()), stroke)
		}
		if c.saturation > 0 {
			stroke := fmt.Sprintf(`stroke="%s" stroke-width="5" stroke-opacity="0.3"`, c.color)
			put(`<path d="M%.1f %dV%d" %s/>`, x(c.saturation), top, height-bottom, stroke)
			put(`<path d="M500 %dv14" %s/><text x="510" y="%d">%s%.0f a second</text>`, legend-11, stroke, legend, saturated, c.saturation)
		}
	}
	put(`</svg>`)
	return []byte(b.String())
}
