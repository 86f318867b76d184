package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/quorddb/quord/test/aging"
	"github.com/quorddb/quord/test/breadth"
	"github.com/quorddb/quord/test/cold"
	"github.com/quorddb/quord/test/day"
	"github.com/quorddb/quord/test/idle"
	"github.com/quorddb/quord/test/many"
	"github.com/quorddb/quord/test/search"
)

// soloGroup is a group that runs alone. It starts what it needs, and has its own flags: `peers idle -tablets 1024`.
type soloGroup struct {
	name string
	page string // like group.page
	// bind defines the flags, and returns the measurement.
	bind func(*flag.FlagSet) func(ctx context.Context, out io.Writer) error
}

var soloGroups = []soloGroup{
	{"aging", "", aging.Bind},
	{"claims", "paper.md", labTable("claims").bind},
	{"cold", "benchmarks.md", cold.Bind},
	{"day", "benchmarks.md", day.Bind},
	{"idle", "", idle.Bind},
	{"large", "benchmarks.md", breadth.BindLarge},
	{"latency", "performance.md", bindLatency},
	{"many", "scale.md", many.Bind},
	{"scale", "scale.md", bindScale},
	{"search", "performance-search.md", search.Bind},
	{"walk", "", breadth.BindWalk},
	{"workloads", "performance-collections.md", breadth.BindWorkloads},
}

// soloPictures draw the figures of some groups.
var soloPictures = map[string]func(figures string) []byte{"large": largePicture, "latency": latencyPicture}

// runSolo measures the group that the first word names, with the flags in the others. It shows the rows as they come.
func runSolo(ctx context.Context, o options, root string, words []string) error {
	i := slices.IndexFunc(soloGroups, func(g soloGroup) bool { return g.name == words[0] })
	if i < 0 {
		var names []string
		for _, g := range soloGroups {
			names = append(names, g.name)
		}
		return fmt.Errorf("%q is none of %s; choose other groups with -groups", words[0], strings.Join(names, ", "))
	}
	g, flags := soloGroups[i], flag.NewFlagSet(words[0], flag.ExitOnError)
	flags.BoolVar(&o.doc, "doc", o.doc, "put the figures into the manual too")
	measure := g.bind(flags)
	if err := flags.Parse(words[1:]); err != nil || flags.NArg() > 0 {
		return fmt.Errorf("%s takes only flags, not %q", g.name, flags.Args())
	}
	if err := checkCommit(o); err != nil {
		return err
	}
	var figures strings.Builder
	out := io.MultiWriter(os.Stdout, &figures)
	fmt.Fprintf(out, "%s. ", machine())
	if err := measure(ctx, out); err != nil {
		return err
	}
	err := store(o, root, g.name, g.page, figures.String())
	if draw, ok := soloPictures[g.name]; ok {
		err = errors.Join(err, storePicture(o, root, g.name+".svg", draw(figures.String())))
	}
	return err
}
