package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/sim"
)

func TestScale(t *testing.T) {
	dir := t.TempDir()
	for _, c := range []struct {
		args []string
		code int
		says string
	}{
		{[]string{"--nodes", "30,8"}, exitUsage, "8 nodes: want 9 to 1000"},
		{[]string{"--format", "0"}, exitUsage, "--format 0: want 1 to"},
		{[]string{"--figures", filepath.Join(dir, "none")}, exitUsage, "no such directory"},
		{[]string{"--nodes", "9", "--json", "--figures", dir}, exitDone, `"connections":8,`},
	} {
		var out bytes.Buffer
		a := app{out: &out, err: &out}
		if code := a.run(append([]string{"scale"}, c.args...)); code != c.code || !strings.Contains(out.String(), c.says) {
			t.Errorf("%q: exit %d with %q, want %d with %q", c.args, code, &out, c.code, c.says)
		}
		if c.code != exitDone {
			continue
		}
		// A core is weighed by dropping it, so each further reference to it makes it weigh nothing.
		var res sim.ScaleResult
		if err := json.Unmarshal(out.Bytes(), &res); err != nil || res.MemoryBytes < 100_000 {
			t.Errorf("a core has %d bytes (%v), want at least 100 kB", res.MemoryBytes, err)
		}
	}
	if b, err := os.ReadFile(filepath.Join(dir, "nodes-idle.svg")); err != nil || !bytes.Contains(b, fmt.Append(nil, "statuses, format ", format.Newest)) {
		t.Errorf("the figure of idle nodes: %v\n%s", err, b)
	}
}
