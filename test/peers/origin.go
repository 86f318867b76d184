package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"

	"github.com/quorddb/quord/test/cluster"
)

// unknownCommit is the commit that a binary without a version reports.
const unknownCommit = "unknown"

// commit returns the commit that is measured, with "+changes" if the code differs from it. That is the commit of QUORD_BINARY,
// or without that variable the one of the clone.
var commit = sync.OnceValue(func() string {
	if os.Getenv("QUORD_BINARY") != "" {
		out, _, _, err := cluster.Run(context.Background(), "version", "--json")
		var version struct{ Commit string }
		if err != nil || json.Unmarshal(out, &version) != nil {
			return unknownCommit
		}
		return version.Commit
	}
	head, err1 := exec.Command("git", "rev-parse", "--short=12", "HEAD").Output()
	changes, err2 := exec.Command("git", "status", "--porcelain", "--", ":/", ":/!doc").Output()
	switch {
	case err1 != nil || err2 != nil:
		return unknownCommit
	case len(changes) > 0:
		return strings.TrimSpace(string(head)) + "+changes"
	}
	return strings.TrimSpace(string(head))
})

// checkCommit finds the commit before a measurement, during which the clone may change. The manual takes no figures without one.
func checkCommit(o options) error {
	if commit() == unknownCommit && o.doc {
		return errors.New("-doc needs the commit that is measured: work in a clone of git, and let `make build` build QUORD_BINARY")
	}
	return nil
}

// machine describes the origin of figures: the commit, the machine and the Go version.
func machine() string {
	name := "an unknown processor"
	if b, err := os.ReadFile("/proc/cpuinfo"); err == nil {
		for line := range strings.Lines(string(b)) {
			if key, value, ok := strings.Cut(line, ":"); ok && strings.TrimSpace(key) == "model name" {
				name = strings.TrimSpace(value)
				break
			}
		}
	}
	return fmt.Sprintf("Commit %s, %d cores of %s, %s", commit(), runtime.NumCPU(), name, runtime.Version())
}
