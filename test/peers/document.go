package main

import (
	"fmt"
	"os"
	"strings"
)

// The lines that enclose the latest figures in a document. The first one names them.
const (
	figuresBegin = "<!-- %s: written by make bench ARGS=-doc -->\n"
	figuresEnd   = "<!-- end of figures -->\n"
)

// update replaces the figures with this name in a document.
func update(path, name, figures string) error {
	begin := fmt.Sprintf(figuresBegin, name)
	b, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	before, rest, ok1 := strings.Cut(string(b), begin)
	_, after, ok2 := strings.Cut(rest, figuresEnd)
	if !ok1 || !ok2 {
		return fmt.Errorf("%s has no place for figures: want the lines %q and %q", path, begin, figuresEnd)
	}
	return os.WriteFile(path, []byte(before+begin+"\n"+figures+"\n"+figuresEnd+after), 0o644)
}
