package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/quorddb/quord/internal/base/admin"
)

// incomplete returns an error with a line for each node whose part a report lacks, or nil if there is none.
func incomplete(missing []admin.MissingNode) error {
	var lines []string
	for _, n := range missing {
		lines = append(lines, "incomplete: "+missingText(n))
	}
	if len(lines) == 0 {
		return nil
	}
	return errors.New(strings.Join(lines, "\n"))
}

func missingText(n admin.MissingNode) string {
	return fmt.Sprintf("node %s at %s %s", short(n.ID), n.Addr, n.Why)
}
