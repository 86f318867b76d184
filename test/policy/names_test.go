package policy

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// shownName matches a field of JSON or INFO, a variable of Quord, or a route, which a page shows as code.
	shownName = regexp.MustCompile("`([a-z]+(?:_[a-z0-9]+)+|QUORD_[A-Z_]+[A-Z]|/[a-z]+)[`=]")
	// sourceName matches such a name in a line of the source.
	sourceName = regexp.MustCompile(`[a-z]+(?:_[a-z0-9]+)+|QUORD_[A-Z_]+[A-Z]|/[a-z]+`)
	// foreignNames are the settings of other programs.
	foreignNames = strings.Fields("basic_auth credential_process sentinel_kwargs socket_timeout tcp_rmem use_pty")
)

// A program that follows the manual keeps working. The generated pages cover verbs, flags, settings, commands, errors and metrics, and
// this test the other names that the manual shows.
func TestTheProductHasTheNamesOfTheManual(t *testing.T) {
	known := map[string]bool{}
	for _, root := range []string{"cmd", "internal"} {
		walk(t, root, func(name string) {
			if strings.HasSuffix(name, "_test.go") {
				return
			}
			for line := range strings.Lines(readText(t, name)) {
				if !strings.HasPrefix(strings.TrimSpace(line), "//") {
					for _, word := range sourceName.FindAllString(line, -1) {
						known[word] = true
					}
				}
			}
		})
	}
	settings := readText(t, "doc/configuration.md")
	for page, text := range documents(t) {
		if page != "README.md" && filepath.Dir(page) != "doc" || page == "doc/upgrading.md" || page == "doc/testing.md" {
			continue // upgrading.md also names what has gone
		}
		for _, match := range shownName.FindAllStringSubmatch(text, -1) {
			name := match[1]
			flag, isVariable := strings.CutPrefix(name, "QUORD_")
			if isVariable && strings.Contains(settings, "--"+strings.ToLower(strings.ReplaceAll(flag, "_", "-"))) {
				continue
			}
			if !known[name] && !slices.Contains(foreignNames, name) {
				t.Errorf("%s shows %s, which the source lacks. If it is gone on purpose, the changelog needs an upgrade step", page, name)
			}
		}
	}
}
