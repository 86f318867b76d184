package node

import (
	"errors"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/front/operator"
)

// A node that stalls between the check of an attempt and its change would mark a finished restore as unfinished.
func TestAnAttemptThatBeginsAfterTheCheckStopsAChange(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.start("--init")
	c := m.client()
	for _, superseded := range []error{operator.Refusal("SUPERSEDED"), nil} { // by an attempt of the same job, and of another one
		checks := 0
		ctx := operator.WithFence(t.Context(), func() error {
			if checks++; checks > 1 {
				return superseded
			}
			if reply, err := c.do("QUORD.ATTEMPT", "BEGIN", "job"); err != nil || !strings.HasPrefix(reply, ":") {
				t.Errorf("the attempt does not begin: %q, %v", reply, err)
			}
			return nil
		})
		b := &backend{node: m.node}
		err := b.SetParameters(ctx, map[string]string{admin.RestoreParameter: "{}"})
		status, unknown := b.Status(t.Context())
		if unknown != nil || !errors.Is(err, superseded) || (status.Backups.Restore == nil) != (superseded != nil) {
			t.Errorf("a late record ends with %v, want %v; the cluster has %+v, %v", err, superseded, status.Backups.Restore, unknown)
		}
	}
}
