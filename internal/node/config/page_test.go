package config

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
)

var updatePage = flag.Bool("update", false, "write the table in doc/configuration.md instead of comparing it")

const pagePath = "../../../doc/configuration.md"

// table returns the table of the settings in doc/configuration.md.
func table() string {
	var b strings.Builder
	b.WriteString("\n| flag | meaning | default | values |\n|---|---|---|---|\n")
	for _, s := range settings {
		name, def := "--"+s.key, s.unset
		if s.kind != "bool" {
			name += " " + s.kind
		}
		if s.def != "" {
			def = "`" + s.def + "`"
		}
		values := allowedValues(s)
		if s.kind == "bool" || strings.HasPrefix(values, "host:port, such as") || strings.HasSuffix(s.usage, values) { // the row tells them already
			values = ""
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", name, s.usage, def, values)
	}
	return b.String() + "\n"
}

// allowedValues returns what a setting asks for when it refuses a value, so that the page and the errors agree. It returns ""
// if the setting accepts any text.
func allowedValues(s setting) string {
	refused := strings.Repeat("\x00 ", 1<<10)
	if s.kind == "SIZE" {
		refused = "1" // only a size that can be parsed is told the range
	}
	err := s.set(new(Serve), refused)
	if err == nil {
		return ""
	}
	want, _, _ := strings.Cut(err.Error(), "; ")
	return strings.TrimPrefix(want, "want ")
}

// Operators look up names, defaults and ranges on the page.
func TestPageIsUpToDate(t *testing.T) {
	const begin, end = "-update writes this table -->\n", "<!-- end of the table -->"
	text, err := os.ReadFile(pagePath)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, _ := strings.Cut(string(text), begin)
	switch got, after, ok := strings.Cut(rest, end); {
	case !ok:
		t.Fatal("doc/configuration.md lacks the marks around its table")
	case *updatePage:
		if err := os.WriteFile(pagePath, []byte(before+begin+table()+end+after), 0o644); err != nil {
			t.Fatal(err)
		}
	case got != table():
		t.Error("doc/configuration.md differs from the settings: go test ./internal/node/config -run Page -update writes its table anew")
	}
}
