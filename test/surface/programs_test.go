package surface

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/quorddb/quord/test/cluster"
)

var (
	// verbLine and flagLine match the lines of --help.
	verbLine = regexp.MustCompile(`(?m)^  ([a-z][a-z-]*) {2,}[A-Z]|^  ([a-z][a-z-]{10,}) [A-Z]`)
	flagLine = regexp.MustCompile(`(?m)^  (?:(-\w), |    )(--[a-z][a-z0-9-]*)`)
	variable = regexp.MustCompile(`QUORD_[A-Z_]+[A-Z]\b`)
	word     = regexp.MustCompile(`[a-z][a-z-]*`)
)

// addQuordVerbs adds the verbs of quord, their flags, and the variables of `quord serve`.
func (s surface) addQuordVerbs(t *testing.T, verb ...string) {
	t.Helper()
	out, messages, code, err := cluster.Run(t.Context(), append(verb, "--help")...)
	if err != nil || code != 0 {
		t.Fatalf("quord %v --help: exit code %d, %v\n%s", verb, code, err, messages)
	}
	name := strings.Join(append([]string{"quord"}, verb...), " ")
	_, usage, _ := strings.Cut(string(out), "Usage:\n")
	for _, flag := range s.addVerb(name, usage) {
		if name == "quord serve" && flag != "--help" {
			s.add("variable", "QUORD_"+strings.ToUpper(strings.ReplaceAll(flag[2:], "-", "_")))
		}
	}
	for _, name := range variable.FindAllString(string(out), -1) {
		s.add("variable", name)
	}
	for _, match := range verbLine.FindAllStringSubmatch(usage, -1) {
		s.addQuordVerbs(t, append(verb[:len(verb):len(verb)], match[1]+match[2])...)
	}
}

// addVerb adds a verb and the flags in its help, and returns the long flags.
func (s surface) addVerb(name, help string) (flags []string) {
	s.add("verb", name)
	for _, match := range flagLine.FindAllStringSubmatch(help, -1) {
		if match[1] != "" {
			s.add("flag", name, match[1])
		}
		s.add("flag", name, match[2])
		flags = append(flags, match[2])
	}
	return flags
}

// addSimulator adds the verbs of quordsim, their flags, and the JSON of a world.
func (s surface) addSimulator(t *testing.T) {
	t.Helper()
	dir := t.TempDir()
	build := func(module, pkg string) {
		if out, err := exec.Command("go", "build", "-C", module, "-o", dir, pkg).CombinedOutput(); err != nil {
			t.Fatalf("build %s: %v\n%s", pkg, err, out)
		}
	}
	build(*tree, "./cmd/quordsim")
	if _, err := os.Stat(filepath.Join(*tree, "lab")); err == nil { // it runs the experiments of quordsim
		build(filepath.Join(*tree, "lab"), ".")
	}
	quordsim := filepath.Join(dir, "quordsim")

	// The error about a missing verb names the verbs among other words.
	complaint, _ := exec.Command(quordsim).CombinedOutput()
	for _, verb := range word.FindAllString(string(complaint), -1) {
		help, err := exec.Command(quordsim, verb, "--help").Output()
		if err == nil && verb != "help" {
			s.addVerb("quordsim "+verb, string(help))
		}
	}
	out, err := exec.Command(quordsim, "world", "--nodes", "3", "--tablets", "1", "--minutes", "0.02", "--faults", "none", "--json").Output()
	must(t, err)
	s.addJSON(t, "quordsim world", out, nil)
}

// addJSON adds the paths in the first line of a verb's output. It leaves out the keys of maps. Omissible fields depend
// on the moment, and so does everything within them.
func (s surface) addJSON(t *testing.T, verb string, output []byte, omissible map[string]bool) {
	t.Helper()
	var value any
	line, _, _ := strings.Cut(string(output), "\n")
	if err := json.Unmarshal([]byte(line), &value); err != nil {
		t.Fatalf("%s --json: %v\n%s", verb, err, output)
	}
	var visit func(path string, value any, always bool)
	visit = func(path string, value any, always bool) {
		switch value := value.(type) {
		case []any:
			for _, element := range value {
				visit(path+"[]", element, always)
			}
		case map[string]any:
			for name, field := range value {
				if s["field "+name] {
					line := "json " + verb + " " + path + "." + name
					s[line] = always && !omissible[name]
					visit(path+"."+name, field, s[line])
				}
			}
		}
	}
	visit("", value, true)
}
