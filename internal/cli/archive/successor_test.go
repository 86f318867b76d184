package archive

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorddb/quord/internal/cli/bucket"
)

// A standby ends when its source goes on in another archive, and for no other archive in the same place. It always warns of its lag.
func TestAStandbyNoticesASuccessor(t *testing.T) {
	const own, target, other = "00000001", "00000002", "00000003"
	for _, c := range []struct {
		name, cluster string
		atStart       bool          // the other archive exists at the start
		goesOn        time.Duration // the own one, after the other has begun
		ends          bool
	}{
		{name: "a recovered source", cluster: other, ends: true},
		{name: "a source that was rebuilt beside the old one", cluster: other, goesOn: 10 * time.Minute, ends: true},
		{name: "a new neighbour", cluster: other, goesOn: 2 * time.Hour},
		{name: "the standby itself", cluster: target},
		{name: "an archive that the user has not chosen", cluster: other, atStart: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			dest, log, at := bucket.Dir(t.TempDir()), new(strings.Builder), time.Now()
			begin := func() {
				time.Sleep(time.Second)
				for _, folder := range []string{archiveOf(c.cluster), time.Now().UTC().Format("20060102T150405.000Z-") + c.cluster} {
					must(t, dest.Put(t.Context(), folder+"/file", nil))
				}
			}
			if c.atStart {
				begin()
			}
			l, err := newLookout(t.Context(), &Plan{Time: at, archive: &Archive{bucket: dest, folder: archiveOf(own)}}, target, log)
			must(t, err)
			if !c.atStart {
				begin()
			}
			for end := time.Now().Add(c.goesOn); time.Now().Before(end); time.Sleep(idleEvery) {
				at = time.Now()
				must(t, l.watch(t.Context(), at.UnixMilli()))
			}
			if warned := log.Len() > 0; warned != c.atStart {
				t.Errorf("with %s, the log begins with %q", c.name, log)
			}
			for ; err == nil && time.Since(at) < time.Minute; time.Sleep(pollEvery) {
				err = l.watch(t.Context(), at.UnixMilli())
			}
			if errors.Is(err, errSucceeded) != c.ends || strings.Contains(log.String(), "lags or has ended") == c.ends {
				t.Errorf("with %s, the standby ends with %v, and logs %q", c.name, err, log)
			}
		})
	}
}
