package config

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
)

var updatePage = flag.Bool("update", false, "write doc/configuration.md instead of comparing it")

const pagePath = "../../../doc/configuration.md"

const pageIntroduction = `# Configuration

The settings of 'quord serve'. This page is generated from 'internal/node/config/settings.go'. Other settings belong to the
running cluster. ['quord redis-server'](redis-server.md) takes the settings of Redis.

A setting has three forms, and the first one that is given counts:

| form | example |
|---|---|
| flag | '--request-timeout 2s' |
| environment | 'QUORD_REQUEST_TIMEOUT=2s' |
| YAML file, named by '--config' or 'QUORD_CONFIG' | 'request-timeout: 2s' |

A repeated flag adds to a list, such as that of the peers. Of any other flag the last value counts, and the node warns.
An unknown name or an invalid value is an error, and the node does not start. Settings "for a new cluster" count only when
the cluster is created. A size is a number of bytes, or has a unit: '1G' and '1GB' are 10⁹ bytes, '1Gi' and '1GiB' 2³⁰.
Only '--maxmemory' counts as Redis does, where '1gb' is 2³⁰. A duration has a unit from 'ms' to 'd'. A host without a port gets the default one; in '--join', that of '--peer-addr'. In
the file, a password with special characters needs quotes.

| flag | meaning | default | values |
|---|---|---|---|
`

// page returns the text of doc/configuration.md.
func page() string {
	var b strings.Builder
	b.WriteString(strings.ReplaceAll(pageIntroduction, "'", "`"))
	for _, s := range settings {
		name, def := "--"+s.key, s.unset
		if s.kind != "bool" {
			name += " " + s.kind
		}
		if s.def != "" {
			def = "`" + s.def + "`"
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", name, s.usage, def, allowedValues(s))
	}
	return b.String()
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
	if *updatePage {
		if err := os.WriteFile(pagePath, []byte(page()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	written, err := os.ReadFile(pagePath)
	if err != nil {
		t.Fatal(err)
	}
	if string(written) != page() {
		t.Error("doc/configuration.md differs from the settings: go test ./internal/node/config -run Page -update writes it anew")
	}
}
