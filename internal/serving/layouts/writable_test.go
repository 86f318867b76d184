package layouts

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/slot"
)

// All users get the same warnings, whatever keys they may read.
func TestWarningsNameNoWritablePrefix(t *testing.T) {
	l := slot.Uniform(1).Layout()
	for prefix, phase := range map[string]slot.Phase{"secret-a:": slot.Starting, "secret-b:": slot.Starting, "secret-c:": slot.Draining, "secret-d:": slot.Open} {
		l = l.WithPhase(slot.Keyspace{Prefix: prefix}, phase)
	}
	var status admin.Status
	ExplainWritable(&status, l)
	got := strings.Join(status.Warnings, "\n")
	if strings.Contains(got, "secret") || !strings.Contains(got, "2 keyspaces are not always") || !strings.Contains(got, "1 keyspace takes no") {
		t.Errorf("the warnings are %q", got)
	}
}
