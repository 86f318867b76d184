package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/quorddb/quord/internal/base/admin"
)

// incomplete returns an error with a line for each node whose part a report lacks, or nil if there is none. instead is the command
// that tells the same about one node.
func incomplete(missing []admin.MissingNode, instead string) error {
	var lines []string
	for _, n := range missing {
		line := "incomplete: " + missingText(n)
		if n.Why == admin.Older {
			line += ": ask it with " + instead
		}
		lines = append(lines, line)
	}
	if len(lines) == 0 {
		return nil
	}
	return errors.New(strings.Join(lines, "\n"))
}

func missingText(n admin.MissingNode) string {
	return fmt.Sprintf("node %s at %s %s", short(n.ID), n.Addr, n.Why)
}
