package main

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
)

// relativeLink matches a link of Markdown to a file, and captures its path.
var relativeLink = regexp.MustCompile(`\]\(([\w./-]+)[#)]`)

// manual returns the files for the directory of documents in a package: the pages, and all that they link to.
func manual() (files []file, _ error) {
	queue, _ := filepath.Glob("*.md") // the pattern is valid
	queue = append(queue, "LICENSE", "doc", "deploy/monitoring", "deploy/haproxy.cfg", "deploy/compose.yaml")
	add := func(name string) {
		if !slices.Contains(queue, name) {
			queue = append(queue, name)
		}
	}
	for i := 0; i < len(queue); i++ {
		name := queue[i]
		if entries, err := os.ReadDir(name); err == nil {
			for _, e := range entries {
				add(path.Join(name, e.Name()))
			}
			continue
		}
		content, err := os.ReadFile(name)
		if err != nil {
			return nil, fmt.Errorf("a file of the manual: %w", err)
		}
		files = append(files, file{name: name, content: content})
		if path.Ext(name) == ".md" {
			for _, link := range relativeLink.FindAllSubmatch(content, -1) {
				add(path.Join(path.Dir(name), string(link[1])))
			}
		}
	}
	return files, nil
}
