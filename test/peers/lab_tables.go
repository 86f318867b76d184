package main

import (
	"context"
	"embed"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"text/template"

	"github.com/quorddb/quord/test/cluster"
)

//go:embed lab_tables
var labTables embed.FS

// labTable is the name of a template in lab_tables. Its function lab runs an experiment, and returns the JSON that it prints.
type labTable string

func (name labTable) bind(*flag.FlagSet) func(context.Context, io.Writer) error {
	return func(ctx context.Context, out io.Writer) error {
		lab := func(args string) (result map[string]any, err error) {
			line, err := runGo(ctx, strings.Fields("-C lab run . "+args+" --json")...)
			if err == nil {
				err = json.Unmarshal(line, &result)
			}
			return result, err
		}
		file := string(name) + ".tmpl"
		t, err := template.New(file).Option("missingkey=error").Funcs(template.FuncMap{"lab": lab}).ParseFS(labTables, "lab_tables/"+file)
		if err != nil {
			return err
		}
		return t.Execute(out, nil)
	}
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
