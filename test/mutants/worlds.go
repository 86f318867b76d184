package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// search looks for a mutation in seeded worlds.
type search struct {
	first uint64
	seeds int
}

// buildSim builds the mutant's quordsim in dir and returns its path.
func (m *mutation) buildSim(root, dir string) (string, error) {
	overlay, err := m.overlay(root, dir)
	if err != nil {
		return "", err
	}
	binary := filepath.Join(dir, "quordsim-"+m.short())
	cmd := exec.Command("go", "build", "-buildvcs=false", overlay, "-o", binary, "./cmd/quordsim")
	cmd.Dir = root
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build quordsim: %w\n%s", err, out)
	}
	return binary, nil
}

// args returns the arguments of a quordsim that runs the mutation's worlds until one fails.
func (s search) args(m *mutation) []string {
	return append([]string{"world", "--stop-at-first", "--seed", strconv.FormatUint(s.first, 10), "--seeds", strconv.Itoa(s.seeds)}, m.world...)
}

// catch runs the mutant in one world after the other. It returns the first violation, or an error if no checker of the
// simulator reports one.
func (s search) catch(m *mutation, root, dir string) (string, error) {
	binary, err := m.buildSim(root, dir)
	if err != nil {
		return "", err
	}
	cmd := exec.Command(binary, append(s.args(m), "--json", "--shrink=false")...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, failure := cmd.Output()
	for line := range strings.Lines(string(out)) {
		var world struct {
			Seed       uint64   `json:"seed"`
			Violations []string `json:"violations"`
		}
		if err := json.Unmarshal([]byte(line), &world); err != nil {
			return "", fmt.Errorf("quordsim prints %q: %w", line, err)
		}
		if len(world.Violations) > 0 {
			return fmt.Sprintf("world %d of %d, seed %d: %s", world.Seed-s.first+1, s.seeds, world.Seed, world.Violations[0]), nil
		}
	}
	if failure != nil {
		return "", fmt.Errorf("quordsim world: %w\n%s", failure, beginning(stderr.String()))
	}
	return "", fmt.Errorf("%d worlds pass", s.seeds)
}

var (
	leastLine = regexp.MustCompile(`(?m)^it ends with trace ([0-9a-f]{16}): [^:]+: (.*)$`)
	justLine  = regexp.MustCompile(`(?m)^see just that: quordsim (.*) --verbose$`)
)

// repeated names the mutation for repeatFailure: most of its worlds fail.
const repeated = "one-replica"

// repeatFailure checks that the command that a failed world prints for its minimal set of faults reproduces the same
// violation after the same steps. Only a mutant can show this, because no world of the product fails.
func (m *mutation) repeatFailure(root, dir string) error {
	binary, err := m.buildSim(root, dir)
	if err != nil {
		return err
	}
	told, failure := exec.Command(binary, search{first: 1, seeds: 40}.args(m)...).CombinedOutput()
	least, just := leastLine.FindStringSubmatch(string(told)), justLine.FindStringSubmatch(string(told))
	if failure == nil || least == nil || just == nil {
		return errors.Join(failure, fmt.Errorf("quordsim prints no command that repeats a failure:\n%s", told))
	}
	again, failure := exec.Command(binary, append(strings.Fields(just[1]), "--shrink=false")...).CombinedOutput()
	if failure == nil || !strings.Contains(string(again), "trace "+least[1]) || !strings.Contains(string(again), least[2]) {
		return fmt.Errorf("quordsim %s shows something else:\n%s\nthan\n%s", just[1], again, told)
	}
	return nil
}
