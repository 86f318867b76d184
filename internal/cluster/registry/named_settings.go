package registry

import (
	"cmp"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
)

// NamedSettings returns the settings with the values that `quord set` takes.
func (r *Registry) NamedSettings() *admin.Settings {
	s := r.settings
	named := &admin.Settings{
		Replicas: strconv.Itoa(s.Replicas), ReplaceAfter: s.ReplaceAfter.String(), MultiKey: "atomic", Pipelines: r.Pipelines(), Split: "auto", History: "off",
		LeaderZones: cmp.Or(s.LeaderZones, "any"),
	}
	if _, millis, _ := r.History(); millis > 0 {
		named.History = (time.Duration(millis) * time.Millisecond).String()
	}
	if s.SplitMultiKey {
		named.MultiKey = "split"
	}
	if s.NeverSplit {
		named.Split = "never"
	}
	return named
}
