package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"
)

type options struct {
	only     string
	parallel int
	worlds   bool
	search   search
}

func main() {
	if len(os.Args) > 3 && os.Args[1] == asTool {
		if err := runTool(os.Args[2], os.Args[3], os.Args[4:]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	var o options
	flag.StringVar(&o.only, "run", "", "run only mutations whose file name matches this regular expression")
	flag.IntVar(&o.parallel, "parallel", runtime.GOMAXPROCS(0), "how many mutants are built and run at a time")
	flag.BoolVar(&o.worlds, "worlds", false, "look for each mutation in seeded worlds instead of running its test")
	flag.IntVar(&o.search.seeds, "seeds", 300, "with -worlds: how many seeds each mutation is looked for in")
	flag.Uint64Var(&o.search.first, "first", uint64(time.Now().Unix()), "with -worlds: the first seed")
	flag.Parse()
	if flag.NArg() > 0 || o.parallel < 1 || o.search.seeds < 1 {
		fmt.Fprintln(os.Stderr, "mutants: want only flags, and at least 1 for -parallel and -seeds; see -help")
		os.Exit(2)
	}
	if err := run(o); err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		os.Exit(1)
	}
}

// run returns an error unless all mutations are caught. The working directory must be that of the module test.
func run(o options) error {
	root, err := filepath.Abs("..")
	if err != nil {
		return err
	}
	all, err := mutations(root, o.only)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "mutants")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir) //nolint:errcheck // a temporary directory
	if o.worlds {
		all = slices.DeleteFunc(all, func(m *mutation) bool { return m.world[0] == "none" })
		fmt.Printf("first seed %d\n", o.search.first)
		return hunt(all, o.parallel, func(m *mutation) (string, error) { return o.search.catch(m, root, dir) })
	}
	if err := passUnmodified(root, all); err != nil {
		return err
	}
	err = hunt(all, o.parallel, func(m *mutation) (string, error) { return m.catchByTest(root, dir) })
	i := slices.IndexFunc(all, func(m *mutation) bool { return m.short() == repeated })
	if i < 0 {
		return err
	}
	fmt.Println("a failed world of", repeated, "is repeated by the command that it prints")
	return errors.Join(err, all[i].repeatFailure(root, dir))
}

// hunt calls catch for each mutation and prints the outcome. Its error names the mutations that were not caught.
func hunt(all []*mutation, parallel int, catch func(*mutation) (how string, err error)) error {
	var wg sync.WaitGroup
	running := make(chan struct{}, parallel)
	missed := make([]string, len(all))
	for i, m := range all {
		running <- struct{}{}
		wg.Go(func() {
			defer func() { <-running }()
			begun := time.Now()
			how, err := catch(m)
			took := time.Since(begun).Round(time.Second)
			if err != nil {
				missed[i] = m.short()
				fmt.Printf("%-22s %5v  NOT CAUGHT: %s: %v\n", m.short(), took, m.name, err)
				return
			}
			fmt.Printf("%-22s %5v  caught by %s\n", m.short(), took, how)
		})
	}
	wg.Wait()
	missed = slices.DeleteFunc(missed, func(name string) bool { return name == "" })
	fmt.Printf("%d of %d mutations are caught\n", len(all)-len(missed), len(all))
	if len(missed) > 0 {
		return fmt.Errorf("not caught: %s", strings.Join(missed, ", "))
	}
	return nil
}
