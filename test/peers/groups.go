package main

import (
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
)

// group is a part of the benchmark that can be run alone. It has a table of its own.
type group struct {
	name string
	page string // in doc; empty if the manual has no table of the group, but perhaps answers
	// systems returns the systems in the order in which they are measured.
	systems func(o options) []system
	write   func(out io.Writer, o options, r *results)
}

// groups lists all groups.
var groups = []group{
	{"valkey", "benchmarks.md", valkeySystems, writeValkey},
	{"replicas", "", replicaSystems, writeReplicas},
	{"slow", "", slowSystems, writeSlow},
	{"jobs", "", jobSystems, writeJobs},
	{"release", "", releaseSystems, writeRelease},
	{"tablets", "", tabletSystems, writeTablets},
	{"sharded", "benchmarks.md", shardedSystems, writeSharded},
	{"growth", "benchmarks.md", growthSystems, writeGrowth},
	{"across", "benchmarks.md", acrossSystems, writeGrowth},
	{"archive", "", archiveSystems, writeArchive},
	{"failover", "", failoverSystems, writeFailover},
	{"distance", "", distanceSystems, writeDistance},
	{"changes", "", changeSystems, writeChanges},
}

// parseGroups returns the groups in a list of names with commas.
func parseGroups(list string) (chosen []group, err error) {
	var names []string
	for _, g := range groups {
		names = append(names, g.name)
	}
	for name := range strings.SplitSeq(list, ",") {
		i := slices.Index(names, strings.TrimSpace(name))
		if i < 0 {
			return nil, fmt.Errorf("there is no group %q; the groups are %s", name, strings.Join(names, ", "))
		}
		chosen = append(chosen, groups[i])
	}
	return chosen, nil
}

// driven is a system whose loads do not come from its own generator.
type driven struct {
	system
	server *resp // within system
	driver
}

// driver generates the loads of a group.
type driver interface {
	fill(ctx context.Context, o options, server *resp) error
	prepare(ctx context.Context, o options, server *resp, l load) error
	run(ctx context.Context, o options, server *resp, l load) (measurement, error)
}

func (d driven) Fill(ctx context.Context, o options) error { return d.fill(ctx, o, d.server) }

func (d driven) Prepare(ctx context.Context, o options, l load) error {
	return d.prepare(ctx, o, d.server, l)
}

func (d driven) Run(ctx context.Context, o options, l load) (measurement, error) {
	return d.run(ctx, o, d.server, l)
}

// writeShares writes a row for each load: the throughput and processor time of two systems, and their ratio.
func writeShares(out io.Writer, r *results, ours, theirs string, loads []load) {
	fmt.Fprintf(out, "| requests/s (server CPU us/op) | %s | %s | share |\n|---|--:|--:|--:|\n", ours, theirs)
	for _, l := range loads {
		fmt.Fprintf(out, "| %s |", l)
		for _, name := range []string{ours, theirs} {
			if m, ok := r.median(name, l); ok {
				fmt.Fprintf(out, " %.0f (%.1f)", m.perSecond, m.cpu)
			}
			fmt.Fprint(out, " |")
		}
		if share, ok := r.share(ours, theirs, l); ok {
			fmt.Fprintf(out, " %.2f", share)
		}
		fmt.Fprintln(out, " |")
	}
}

func geometricMean(values []float64) float64 {
	sum := 0.0
	for _, v := range values {
		sum += math.Log(v)
	}
	return math.Exp(sum / float64(len(values)))
}

const valkeyThree = "Valkey, 2 synced replicas, WAIT 1 after each batch"

var replicaLoads = []load{{"SET", 1}, {"SET", 16}}

// replicaSystems returns three nodes with one tablet and with many, and Valkey with two replicas.
func replicaSystems(o options) []system {
	return []system{
		&quord{resp: resp{name: quordThree, loads: replicaLoads}, nodes: 3},
		&quord{resp: resp{name: quordMany, loads: []load{highestRate}}, nodes: 3, flags: []string{"--tablets", "64"}, pipelines: "parallel"},
		valkeyWithReplicas(o.work),
	}
}

func valkeyWithReplicas(work string) *redisServer {
	return &redisServer{resp: resp{name: valkeyThree, loads: replicaLoads, then: []string{"WAIT", "1", "0"}}, work: work, replicas: 2, flags: syncedLog}
}

var syncedLog = []string{"--appendonly", "yes", "--appendfsync", "always"}

func writeReplicas(out io.Writer, o options, r *results) {
	fmt.Fprintf(out, "%s. Values of %d B, %d keys, %d connections, %s a measurement, median of %d.\n\n", machine(), o.size, o.keys, o.connections, o.duration, o.rounds)
	writeShares(out, r, quordThree, valkeyThree, replicaLoads)
	fmt.Fprintln(out)
	writeShares(out, r, quordMany, quordThree, []load{highestRate})
}
