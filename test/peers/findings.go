package main

import (
	"fmt"
	"time"
)

// finding is a measured value: a row of a table that begins with findingsHead.
type finding struct {
	what  string
	value float64
	unit  string
}

const findingsHead = "| figure | measured |\n|---|--:|\n"

func (f finding) String() string {
	if f.value >= 10 {
		return fmt.Sprintf("| %s | %.0f %s |", f.what, f.value, f.unit)
	}
	return fmt.Sprintf("| %s | %.2g %s |", f.what, f.value, f.unit)
}

func milliseconds(what string, d time.Duration) finding {
	return finding{what, d.Seconds() * 1000, "ms"}
}
