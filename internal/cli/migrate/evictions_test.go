package migrate

import (
	"testing"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/deployment"
)

// A cluster of format 7 records no changes of limits, and a node that lags tells of older ones.
func TestTheWatchRemembersLimits(t *testing.T) {
	changes := func(ended, raised uint64) limitView {
		return limitView{Limits: deployment.Limits{Changes: admin.LimitChanges{Ended: ended, Raised: raised}}}
	}
	limit := limitView{evicting: []admin.Limit{{MaxMemory: 1}}}
	for name, c := range map[string]struct {
		views                       []limitView
		unlimited, ended, maybeFull bool
	}{
		"old changes":     {[]limitView{changes(5, 6), changes(5, 6)}, true, false, false},
		"a node lags":     {[]limitView{changes(5, 6), changes(4, 3)}, true, false, false},
		"ended":           {[]limitView{changes(5, 6), changes(7, 6), changes(5, 6)}, true, true, true},
		"raised":          {[]limitView{changes(5, 6), changes(5, 7)}, true, false, true},
		"set":             {[]limitView{{}, limit}, false, false, false},
		"seen, then gone": {[]limitView{{}, limit, {}, {}}, false, true, true},
	} {
		w := evictionWatch{start: c.views[0], unlimited: true}
		for _, v := range c.views {
			w.noteLimits(v)
		}
		if w.unlimited != c.unlimited || w.ended != c.ended || w.maybeFull != c.maybeFull {
			t.Errorf("%s: %+v", name, w)
		}
	}
}

// The eviction of one huge key leaves the data far below its limit, so its parts count together.
func TestTheLargestKeyIsTheSumOfItsParts(t *testing.T) {
	var s keySizes
	s.add([][]any{{"SET", "a", "12345"}, {"MULTI"}, {"RPUSH", "b", "123", []byte("456")}})
	s.add([][]any{{"EXEC"}, {"RPUSH", "b", "789"}, {"SET", "c", "1234"}})
	if got := s.largestKey(); got != 9 {
		t.Errorf("the largest key has %d bytes", got)
	}
}
