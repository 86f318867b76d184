package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// mutation is one deliberate bug.
type mutation struct {
	file  string // its file in testdata
	name  string
	why   string
	pkg   string   // the directory of the test, relative to the root
	test  string   // the name of the test function
	fails string   // words of the test's failure
	world []string // arguments of `quordsim world`
	edits []edit
}

// edit replaces a text in a source file.
type edit struct{ path, old, new string }

// mutations reads the files of testdata with a name that matches a regular expression. It is an error if there are none.
func mutations(root, only string) ([]*mutation, error) {
	pattern, err := regexp.Compile(only)
	if err != nil {
		return nil, fmt.Errorf("-run: %w", err)
	}
	dir := filepath.Join(root, "test", "mutants", "testdata")
	files, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("list the mutations: %w", err)
	}
	var all []*mutation
	for _, f := range files {
		if !pattern.MatchString(f.Name()) {
			continue
		}
		b, err := os.ReadFile(filepath.Join(dir, f.Name()))
		if err != nil {
			return nil, err
		}
		m, err := parseMutation(f.Name(), string(b))
		if err != nil {
			return nil, err
		}
		all = append(all, m)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("no file in %s matches %q", dir, only)
	}
	return all, nil
}

// parseMutation parses a file of testdata.
func parseMutation(file, text string) (*mutation, error) {
	m := &mutation{file: file}
	head, rest, _ := strings.Cut(text, "\n--- ")
	m.name, head, _ = strings.Cut(head, "\n")
	for line := range strings.Lines(head) {
		line = strings.TrimSpace(line)
		switch field, value, _ := strings.Cut(line, ": "); field {
		case "test":
			m.pkg, m.test, _ = strings.Cut(value, " ")
		case "fails":
			m.fails = value
		case "world":
			m.world = strings.Fields(value)
		default:
			m.why = strings.TrimSpace(m.why + " " + line)
		}
	}
	if m.name == "" || m.why == "" || m.test == "" || m.fails == "" || len(m.world) == 0 {
		return nil, fmt.Errorf("%s: want a name, the effect, `test: DIRECTORY TestName`, `fails: WORDS` and `world: ARGUMENTS`", file)
	}
	for part := range strings.SplitSeq(rest, "\n--- ") {
		path, texts, ok1 := strings.Cut(part, "\n")
		from, to, ok2 := strings.Cut(texts, "\n+++\n")
		if !ok1 || !ok2 {
			return nil, fmt.Errorf("%s: want `--- FILE`, the original text, `+++`, and its replacement", file)
		}
		// The replacement ends without its last newline, so that an edit can end in the middle of a line.
		m.edits = append(m.edits, edit{path, from, strings.TrimSuffix(to, "\n")})
	}
	return m, nil
}

// short returns the file name without its extension.
func (m *mutation) short() string { return strings.TrimSuffix(m.file, ".txt") }

// apply returns the mutated text of each edited file, by its path. An original text that is missing, or found twice, is
// an error, so that no mutation silently loses its effect.
func (m *mutation) apply(root string) (map[string]string, error) {
	texts := map[string]string{}
	for _, e := range m.edits {
		path := filepath.Join(root, e.path)
		if _, ok := texts[path]; !ok {
			b, err := os.ReadFile(path)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", m.file, err)
			}
			texts[path] = string(b)
		}
		if n := strings.Count(texts[path], e.old); n != 1 {
			return nil, fmt.Errorf("%s: %s holds this %d times, want once:\n%s", m.file, e.path, n, e.old)
		}
		before, after, _ := strings.Cut(texts[path], e.old)
		texts[path] = keepLines(before, after, e)
	}
	return texts, nil
}

// overlay writes the mutated files into dir, and returns the flag with which the go command uses them.
func (m *mutation) overlay(root, dir string) (string, error) {
	texts, err := m.apply(root)
	if err != nil {
		return "", err
	}
	replace := map[string]string{}
	for path, text := range texts {
		replace[path] = filepath.Join(dir, fmt.Sprintf("%s-%d.go", m.short(), len(replace)))
		if err := os.WriteFile(replace[path], []byte(text), 0o600); err != nil {
			return "", err
		}
	}
	b, err := json.Marshal(struct{ Replace map[string]string }{replace})
	if err != nil {
		return "", err
	}
	file := filepath.Join(dir, m.short()+".json")
	return "-overlay=" + file, os.WriteFile(file, b, 0o600)
}
