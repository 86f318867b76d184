package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/quorddb/quord/test/cluster"
)

// A test or the lab takes some figures anyway. Their groups run that program, and write the table.

var families = countingTest{"-C test ./e2e -run TestJobQueuesOnManyTablets", `Three nodes, the programs' default names, at least 300 jobs a figure.

| log entries for a job | one tablet | 16 tablets, spread | 16 tablets, in families |
|---|--:|--:|--:|`}

// countingTest is a test that reports the rows of a table as attributes with the key "row".
type countingTest struct {
	args string // of go test
	head string // of the table
}

func (c countingTest) bind(*flag.FlagSet) func(context.Context, io.Writer) error {
	return func(ctx context.Context, out io.Writer) error {
		log, err := runGo(ctx, strings.Fields("test "+c.args+" -count 1 -timeout 1h -v -tags soak")...)
		if err != nil {
			return err
		}
		return c.write(out, string(log))
	}
}

func (c countingTest) write(out io.Writer, log string) error {
	var rows []string
	for line := range strings.Lines(log) {
		if _, row, ok := strings.Cut(line, " row "); ok && strings.HasPrefix(line, "=== ATTR") {
			rows = append(rows, row)
		}
	}
	if rows == nil {
		return fmt.Errorf("go test %s has reported no figures:\n%s", c.args, log)
	}
	slices.Sort(rows)
	_, err := fmt.Fprint(out, c.head, "\n", strings.Join(rows, ""))
	return err
}

// runGo runs the go command in the repository's root, and returns its output.
func runGo(ctx context.Context, args ...string) ([]byte, error) {
	root, err := cluster.Root()
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir, cmd.Stderr = root, os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return out, nil
}
