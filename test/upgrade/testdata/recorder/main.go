// Command recorder writes a log that TestLogsAreEvaluatedAsByTheirReleases (package statemachine) replays. It compiles only
// in the tree of a release, together with the files in the directory of its format. since2 to since6 hold the files for all formats
// from that one on. test/upgrade/record.sh runs it there. The test describes the file.
package main

import (
	"compress/gzip"
	"flag"
	"fmt"
	"log"
	"os"
	"strings"

	"github.com/quorddb/quord/internal/redis/command"
)

func main() {
	out := flag.String("out", "log.gz", "the file to write")
	show := flag.String("show", "", "print the commands and replies of the chapters whose names begin with this, or of all")
	flag.Parse()
	r := &recorder{show: *show}
	r.writeNames(commandNames())

	for _, group := range append([]string{""}, plainGroups()...) {
		r.generated(group)
	}
	r.options()
	r.churn()
	r.cases()
	r.scripts()
	r.arities()
	r.transactions()
	r.limits()
	r.retries()
	r.expiries()
	r.splits()
	r.ownChapters()
	r.endChapter()

	f, err := os.Create(*out)
	check(err)
	z, err := gzip.NewWriterLevel(f, gzip.BestCompression)
	check(err)
	_, err = z.Write(r.file)
	check(err)
	check(z.Close())
	check(f.Close())
	fmt.Printf("%s: %d entries with %d commands\n", *out, r.entries, r.commands)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// specs returns all commands and subcommands that a client can name.
func specs() (all []*spec) {
	for _, s := range command.List() {
		all = append(append(all, s), s.Subcommands...)
	}
	return all
}

// commandNames returns the full names of the commands: those that a tablet evaluates, and the others.
func commandNames() (evaluated, others []string) {
	for _, s := range specs() {
		if s.Eval != nil || s.Inside != nil {
			evaluated = append(evaluated, s.FullName())
		} else {
			others = append(others, s.FullName())
		}
	}
	return append(evaluated, strings.Fields(internalWrites)...), others
}
