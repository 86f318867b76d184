package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"

	"github.com/quorddb/quord/internal/sim"
	"github.com/quorddb/quord/test/cluster"
)

// bindScale simulates large clusters. With -doc, the lab draws their pictures.
func bindScale(flags *flag.FlagSet) func(context.Context, io.Writer) error {
	nodes := flags.String("nodes", "30,100,300", "the sizes of the clusters")
	return func(ctx context.Context, out io.Writer) error {
		args := []string{"-C", "lab", "run", ".", "scale", "--json", "--nodes", *nodes}
		if flags.Lookup("doc").Value.String() == "true" {
			args = append(args, "--figures", "../doc/figures")
		}
		lines, err := runGo(ctx, args...)
		if err != nil {
			return err
		}
		fmt.Fprint(out, "The mean idle node.\n\n| nodes | pinged members | frames/s | kB/s | CPU ms/s | memory MB |\n|--:|--:|--:|--:|--:|--:|\n")
		var all []sim.ScaleResult
		for line := range bytes.Lines(lines) {
			var r sim.ScaleResult
			if err := json.Unmarshal(line, &r); err != nil {
				return fmt.Errorf("the result of the lab: %w", err)
			}
			fmt.Fprintf(out, "| %d | %.0f | %.0f | %.0f | %.1f | %.1f |\n",
				r.Nodes, r.Idle.Watched, r.Idle.Frames, r.Idle.Bytes/1e3, r.Idle.CPUMicros/1e3, float64(r.MemoryBytes)/1e6)
			all = append(all, r)
		}
		if len(all) < 2 || all[len(all)-1].Nodes <= all[len(all)-2].Nodes {
			return nil // only ascending sizes show a trend
		}
		root, err1 := cluster.Root()
		page, err2 := os.ReadFile(filepath.Join(root, "doc", "scale.md"))
		return errors.Join(err1, err2, extrapolate(out, all, string(page)))
	}
}

// extrapolate calculates idle nodes of larger clusters, as doc/scale.md explains. page has the table of the group many.
func extrapolate(out io.Writer, all []sim.ScaleResult, page string) error {
	_, page, _ = strings.Cut(page, fmt.Sprintf("| %d processes |", all[0].Nodes))
	_, row, _ := strings.Cut(page, "| its share of a core |")
	var percent float64
	if _, err := fmt.Sscan(row, &percent); err != nil {
		return fmt.Errorf("the manual lacks a real node's share of a core; first run `many -doc -nodes %d`: %w", all[0].Nodes, err)
	}
	first, before, last := all[0], all[len(all)-2], all[len(all)-1]
	perFrame := (percent*1e4 - first.Idle.CPUMicros) / first.Idle.Frames
	fmt.Fprintf(out, "\n| calculated, with %.0f us a frame | close members | frames/s | share of a core | memory of the core |\n|---|--:|--:|--:|--:|\n", perFrame)
	for _, c := range []struct{ nodes, tablets float64 }{{1000, 2048}, {5000, 16384}} {
		steps := (c.nodes - float64(last.Nodes)) / float64(last.Nodes-before.Nodes)
		linear := func(a, b float64) float64 { return b + steps*(b-a) }
		near := math.Round(6*c.tablets/c.nodes + 4)
		ring := first.Idle.RingMessages + 3*math.Log(c.nodes/float64(first.Nodes))/math.Log(3)
		frames := 6*near + (c.nodes-near)/8 + ring
		fmt.Fprintf(out, "| %.0f nodes, %.0f tablets | %.0f | %.0f | %.1f %% | %.0f MB |\n", c.nodes, c.tablets, near, frames,
			(frames*perFrame+linear(before.Idle.CPUMicros, last.Idle.CPUMicros))/1e4, linear(float64(before.MemoryBytes), float64(last.MemoryBytes))/1e6)
	}
	return nil
}
