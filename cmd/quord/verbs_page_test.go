package main

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// checkGenerated compares the text between two marks of a page with want. With -update, it writes that text instead.
func checkGenerated(t *testing.T, page, begin, end, want string) {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, _ := strings.Cut(string(text), begin)
	switch got, after, ok := strings.Cut(rest, end); {
	case !ok:
		t.Fatalf("%s lacks the marks %q and %q", page, begin, end)
	case *updatePage:
		if err := os.WriteFile(page, []byte(before+begin+want+end+after), 0o644); err != nil {
			t.Fatal(err)
		}
	case got != want:
		t.Errorf("%s differs from the code: go test ./cmd/quord -run TheManual -update writes it anew", page)
	}
}

// A user finds every verb and flag in the manual, without a binary at hand.
func TestTheManualListsTheVerbs(t *testing.T) {
	root := new(app).root()
	p := verbsPage{usual: pflag.NewFlagSet("", pflag.ContinueOnError)}
	for _, name := range []string{"scan", "remove", "restore"} {
		verb, _, err := root.Find([]string{name})
		if err != nil {
			t.Fatal(err)
		}
		p.usual.AddFlagSet(verb.Flags())
	}
	groups := append(slices.Clone(root.Groups()), &cobra.Group{Title: "Others"})
	p.WriteString("\n| task | verbs |\n|---|---|\n")
	for _, g := range groups {
		var links []string
		for _, verb := range verbsOf(root, g) {
			links = append(links, fmt.Sprintf("[%s](#quord-%[1]s)", verb.Name()))
		}
		fmt.Fprintf(&p, "| %s | %s |\n", strings.TrimSuffix(g.Title, ":"), strings.Join(links, ", "))
	}
	p.WriteString("\n## Flags of a connection\nAll verbs that ask a node have these flags.\n")
	p.writeFlags(p.usual, p.connects)
	fmt.Fprintf(&p, "\n## Other common flags\nAll verbs have `--json`, except %s.\nThe first line of a verb shows which of the other flags it has.\n",
		strings.Join(withoutJSON(root), ", "))
	p.writeFlags(p.usual, p.common)
	for _, g := range groups {
		fmt.Fprintf(&p, "\n## %s\n", strings.TrimSuffix(g.Title, ":"))
		for _, verb := range verbsOf(root, g) {
			p.writeVerb(verb)
		}
	}
	checkGenerated(t, "../../doc/verbs.md", "-update writes this list -->\n", "<!-- end of the list -->", p.String()+"\n")
}

// An operator learns from the page of the settings what `quord set` can change.
func TestTheManualExplainsEverySetting(t *testing.T) {
	page, err := os.ReadFile("../../doc/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range settable {
		if !strings.Contains(string(page), "\n| `"+s.name+" ") {
			t.Errorf("doc/configuration.md has no row for `quord set %s`", s.name)
		}
	}
}

func verbsOf(root *cobra.Command, g *cobra.Group) []*cobra.Command {
	return slices.DeleteFunc(slices.Clone(root.Commands()), func(verb *cobra.Command) bool { return verb.GroupID != g.ID })
}

// withoutJSON returns the names of the verbs below parent that lack --json, each in backquotes.
func withoutJSON(parent *cobra.Command) (names []string) {
	for _, verb := range parent.Commands() {
		if !verb.HasSubCommands() && verb.Flags().Lookup("json") == nil {
			names = append(names, "`"+strings.TrimPrefix(verb.CommandPath(), "quord ")+"`")
		}
		names = append(names, withoutJSON(verb)...)
	}
	return names
}

// verbsPage collects the text of doc/verbs.md.
type verbsPage struct {
	strings.Builder
	usual *pflag.FlagSet // has the flags that the page explains once for many verbs
}

// connects reports whether f is one of the usual flags of a connection.
func (p *verbsPage) connects(f *pflag.Flag) bool {
	return slices.Contains([]string{"addr", "cacert", "client-cert", "client-key", "password", "tls", "user"}, f.Name) && f.Usage == p.usual.Lookup(f.Name).Usage
}

// common reports whether f is one of the other flags that several verbs have, with its usual meaning.
func (p *verbsPage) common(f *pflag.Flag) bool {
	if f.Name == "dry-run" {
		return strings.HasPrefix(f.Usage, "only show ")
	}
	names := []string{"identity", "into-db", "into-prefix", "json", "match", "no-indexes", "yes"}
	return slices.Contains(names, f.Name) && f.Usage == p.usual.Lookup(f.Name).Usage
}

// guides has the pages that repeat the help of some verbs. The page of the verbs shows only the first paragraph of such a help.
var guides = map[string]string{
	"quord import":       "[Migrating](migrating.md) describes the files of Redis, and the copy from a running server.",
	"quord keyspace set": "[Keyspaces](keyspaces.md) describes the policies.",
	"quord redis-server": "[In the place of redis-server](redis-server.md) describes its settings and its files.",
	"quord replace":      "NODE and the failures are as for [remove](#quord-remove).",
	"quord set":          "see [the settings of a running cluster](configuration.md#settings-of-a-running-cluster).",
}

func (p *verbsPage) writeVerb(verb *cobra.Command) {
	fmt.Fprintf(p, "\n### %s\n", verb.CommandPath())
	usage := strings.TrimSuffix(verb.UseLine(), " [flags]")
	verb.Flags().VisitAll(func(f *pflag.Flag) {
		if p.common(f) && f.Name != "json" {
			usage += " [--" + f.Name + "]"
		}
	})
	if usage != verb.CommandPath() {
		fmt.Fprintf(p, "    %s\n\n", usage)
	}
	switch guide := guides[verb.CommandPath()]; {
	case verb.Long == "":
		p.writeText(verb.Short + ".")
	case guide != "":
		first := regexp.MustCompile(`\n\s`).Split(verb.Long, 2)[0]
		p.writeText(first + "\n" + guide)
	default:
		p.writeText(strings.ReplaceAll(verb.Long, aboutS3, ""))
	}
	if verb.Name() == "serve" {
		p.WriteString("\n[Configuration](configuration.md) has its flags.\n")
		return
	}
	p.writeFlags(verb.Flags(), func(f *pflag.Flag) bool { return !f.Hidden && !p.connects(f) && !p.common(f) })
	for _, sub := range verb.Commands() {
		p.writeVerb(sub)
	}
}

// writeText writes a text of --help. Its indented lines become blocks of code.
func (p *verbsPage) writeText(text string) {
	inBlock := false
	for line := range strings.SplitSeq(strings.TrimSpace(text), "\n") {
		indented := strings.HasPrefix(line, "  ")
		if indented != inBlock && line != "" && !strings.HasSuffix(p.String(), "\n\n") {
			p.WriteString("\n")
		}
		inBlock = indented
		if indented {
			fmt.Fprintf(p, "  %s\n", line)
		} else {
			fmt.Fprintln(p, withoutMarkup(line))
		}
	}
}

// writeFlags writes a list of the chosen flags, if there are any.
func (p *verbsPage) writeFlags(flags *pflag.FlagSet, chosen func(*pflag.Flag) bool) {
	head := "\n"
	flags.VisitAll(func(f *pflag.Flag) {
		if !chosen(f) {
			return
		}
		value, usage := pflag.UnquoteUsage(f)
		name, byDefault := strings.TrimSpace("--"+f.Name+" "+strings.ToUpper(value)), ""
		if value != "" && f.NoOptDefVal != "" { // after a space, the value would be an argument
			name = "--" + f.Name + "[=" + strings.ToUpper(value) + "]"
		}
		if f.Shorthand != "" {
			name = "-" + f.Shorthand + ", " + name
		}
		if !slices.Contains([]string{"", "false", "0", "0s", "[]"}, f.DefValue) {
			byDefault = " (default `" + f.DefValue + "`)"
		}
		fmt.Fprintf(p, "%s- `%s`: %s%s\n", head, name, strings.ReplaceAll(withoutMarkup(usage), "\n", " "), byDefault)
		head = ""
	})
}

// withoutMarkup escapes the characters that Markdown would take for markup, except between backquotes.
func withoutMarkup(text string) string {
	parts := strings.Split(text, "`")
	for i := 0; i < len(parts); i += 2 {
		parts[i] = strings.NewReplacer("*", `\*`, "<", `\<`, `\`, `\\`).Replace(parts[i])
	}
	return strings.Join(parts, "`")
}
