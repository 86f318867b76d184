package main

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/sim"
	"github.com/quorddb/quord/lab/chart"
)

func (a *app) scale() *cobra.Command {
	var s setup
	var nodes, formats []int
	var figures string
	cmd := &cobra.Command{
		Use: "scale", Args: noArgs, Short: "What the number of whole nodes costs: idle, at a join, a death and the loss of a zone",
		Long: "Simulates clusters of whole nodes in three zones, without clients. Each idles for 4 s; then a node joins, a node loses\n" +
			"its power, and the rest of that node's zone does. 300 nodes take some minutes and about 4 GB.\n\n" +
			"Convention: idle figures are means for one node and one second. Those of changes are for the whole cluster: the bytes\n" +
			"beyond those of idle nodes, and the virtual seconds until it serves / all nodes have noticed / all registries agree.",
	}
	f := cmd.Flags()
	f.Uint64Var(&s.seed, "seed", 1, "equal seeds give equal results, apart from processor time and memory")
	f.IntSliceVar(&nodes, "nodes", []int{30, 100, 300}, "the sizes of the clusters")
	f.IntSliceVar(&formats, "format", []int{int(registry.Format)}, "the formats of the clusters; of several, 1 is measured only up to 100 nodes")
	f.BoolVar(&s.json, "json", false, "print JSON, one line for each cluster")
	f.StringVar(&figures, "figures", "", "draw the figures into this directory")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		runs, err := scaleRuns(s.seed, nodes, formats)
		if err != nil {
			return err
		}
		if dir, err := os.Stat(figures); figures != "" && (err != nil || !dir.IsDir()) {
			return usagef("--figures %s: there is no such directory", figures)
		}
		var results []sim.ScaleResult
		for _, run := range runs { // one at a time, because each measures the whole program
			a.show(fmt.Sprintf("%d nodes, format %d", run.Nodes, run.Format))
			res, err := run.Run(cmd.Context())
			if a.show(""); err != nil {
				return err
			}
			results = append(results, res)
		}
		if err := a.print(&s, scaleReport(results)); err != nil || figures == "" {
			return err
		}
		for name, figure := range scaleFigures(results) {
			if err := os.WriteFile(filepath.Join(figures, name+".svg"), []byte(figure.SVG()), 0o644); err != nil {
				return fmt.Errorf("draw a figure: %w", err)
			}
		}
		return nil
	}
	return cmd
}

// comparedUpTo bounds the clusters of format 1 in a comparison. 300 nodes of that format take more than 7 GB.
const comparedUpTo = 100

// scaleRuns returns a measurement for each format and size.
func scaleRuns(seed uint64, nodes, formats []int) (runs []sim.Scale, err error) {
	for _, format := range formats {
		if format < 1 || format > int(registry.Format) {
			return nil, usagef("--format %d: want 1 to %d", format, registry.Format)
		}
		for _, n := range nodes {
			run := sim.Scale{Seed: seed, Nodes: n, Format: uint32(format), CPU: processorTime, Heap: liveHeap}
			if err := run.Validate(); err != nil {
				return nil, usagef("--nodes: %w", err)
			}
			if format > 1 || len(formats) == 1 || n <= comparedUpTo {
				runs = append(runs, run)
			}
		}
	}
	return runs, nil
}

// processorTime returns the processor time that this program has used.
func processorTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // it fails only for wrong arguments
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

func liveHeap() uint64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

func scaleReport(results []sim.ScaleResult) report {
	r := report{
		rows: [][]string{{
			"FORMAT", "NODES", "CONNECTIONS", "WATCHED", "FRAMES/S", "KB/S", "CPU MS/S", "MEMORY MB",
			"JOIN MB", "JOIN S", "DEATH MB", "DEATH S", "ZONE MB", "ZONE S",
		}},
		counted: "what an idle node sends; for changes, what all nodes send in addition, and seconds until served / noticed / recorded",
	}
	for i := range results {
		res := &results[i]
		row := []string{
			strconv.Itoa(int(res.Format)), strconv.Itoa(res.Nodes), decimal(res.Idle.Connections, 0), decimal(res.Idle.Watched, 1),
			decimal(res.Idle.Frames, 0), decimal(res.Idle.Bytes/1e3, 1), decimal(res.Idle.CPUMicros/1e3, 1), decimal(float64(res.MemoryBytes)/1e6, 1),
		}
		for _, c := range []sim.Change{res.Join, res.Death, res.Zone} {
			row = append(row, decimal(extraMB(c), 2), fmt.Sprintf("%.2f / %.2f / %.2f", c.Served, c.Noticed, c.Recorded))
		}
		r.results, r.rows = append(r.results, res), append(r.rows, row)
	}
	return r
}

// extraMB returns the megabytes that a change has caused.
func extraMB(c sim.Change) float64 { return (float64(c.Bytes) - float64(c.IdleBytes)) / 1e6 }

// scaleFigures returns the figures by the names of their files.
func scaleFigures(results []sim.ScaleResult) map[string]chart.Figure {
	// series returns a series for each format. Those of older formats are hollow.
	series := func(name string, y func(*sim.ScaleResult) float64) (all []chart.Series) {
		for format := registry.Format; format >= 1; format-- {
			s := chart.Series{Name: fmt.Sprintf("%s, format %d", name, format), Line: true, Published: format < registry.Format}
			for i := range results {
				if res := &results[i]; res.Format == format && y(res) > 0 {
					s.Points = append(s.Points, chart.Point{X: float64(res.Nodes), Y: y(res)})
				}
			}
			all = append(all, s)
		}
		return all
	}
	figure := func(title, note string, y chart.Axis, all ...[]chart.Series) chart.Figure {
		f := chart.Figure{Title: title, Note: note, X: chart.Axis{Label: "nodes", Zero: true}, Y: y}
		for _, s := range all {
			f.Series = append(f.Series, s...)
		}
		return f
	}
	return map[string]chart.Figure{
		"nodes-idle": figure("Frames that an idle node sends", "the mean node; pings and pongs included",
			chart.Axis{Label: "frames a second", Zero: true},
			series("all", func(r *sim.ScaleResult) float64 { return r.Idle.Frames }),
			series("statuses", func(r *sim.ScaleResult) float64 { return r.Idle.Statuses })),
		"nodes-memory": figure("Memory of a node's core", "without its store, its connections and its clients",
			chart.Axis{Label: "MB", Zero: true},
			series("heap", func(r *sim.ScaleResult) float64 { return float64(r.MemoryBytes) / 1e6 })),
		"nodes-bytes": figure("Bytes of a change of the members", "what all nodes send, beyond what idle ones would; the cluster has no data",
			chart.Axis{Label: "MB", Log: 10},
			series("join", func(r *sim.ScaleResult) float64 { return extraMB(r.Join) }),
			series("death", func(r *sim.ScaleResult) float64 { return extraMB(r.Death) }),
			series("zone", func(r *sim.ScaleResult) float64 { return extraMB(r.Zone) })),
		"nodes-time": figure("Time of a change of the members", "until the new node is ready, or all tablets have a leader again",
			chart.Axis{Label: "virtual seconds", Zero: true},
			series("join", func(r *sim.ScaleResult) float64 { return r.Join.Served }),
			series("death", func(r *sim.ScaleResult) float64 { return r.Death.Served }),
			series("zone", func(r *sim.ScaleResult) float64 { return r.Zone.Served })),
	}
}
