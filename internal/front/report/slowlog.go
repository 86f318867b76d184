package report

import (
	"cmp"
	"context"
	"slices"

	"github.com/quorddb/quord/internal/base/admin"
)

// SlowlogOptions selects the latest Count entries, or the slowest ones.
type SlowlogOptions struct {
	Count   int  `json:"count"`
	Slowest bool `json:"slowest,omitempty"`
}

// Slow is an entry of a node's slow log.
type Slow struct {
	TimeMicros int64 `json:"time_us"`
	Micros     int64 `json:"took_us"`
	// WorkMicros is that of admin.SlowCommand. Culprit is set if the command has not only waited.
	WorkMicros int64 `json:"work_us,omitempty"`
	Culprit    bool  `json:"culprit,omitempty"`
	// Args are shortened as in SLOWLOG. Omits is set if some are left out.
	Args  [][]byte `json:"args"`
	Omits bool     `json:"omits,omitempty"`
	// Database is that of the command, or AnyDatabase.
	Database  int    `json:"database"`
	Pipelined int    `json:"pipelined,omitempty"`
	User      string `json:"user"`
	Addr      string `json:"addr"`
	Name      string `json:"name"`

	node string
}

// AnyDatabase stands for an unknown database, and for all.
const AnyDatabase = -1

// choose returns the entries that the options select, in their order. It reorders the list.
func (o SlowlogOptions) choose(list []Slow) []Slow {
	slices.SortStableFunc(list, func(a, b Slow) int {
		if o.Slowest && a.Micros != b.Micros {
			return cmp.Compare(b.Micros, a.Micros)
		}
		return cmp.Compare(b.TimeMicros, a.TimeMicros)
	})
	return first(list, min(o.Count, MaxCount))
}

func ownSlowlog(all []Slow, o SlowlogOptions) answer {
	slices.Reverse(all)
	for i := range all {
		all[i].Name = shortened(all[i].Name, maxName)
	}
	culprits := slices.DeleteFunc(slices.Clone(all), func(s Slow) bool { return !s.Culprit })
	return answer{Total: len(all), Slow: o.choose(all), Culprits: o.choose(culprits)}
}

// requireSlowlog returns Denied unless the viewer may run SLOWLOG GET, or both QUORD.SLOWLOG and SLOWLOG LEN. SLOWLOG GET hides
// nothing, so the report must be possible without it. LEN makes the rule -slowlog cover the report.
func (v Viewer) requireSlowlog() error {
	if v.Require(0, "SLOWLOG", "GET") == nil {
		return nil
	}
	return cmp.Or(v.Require(0, "SLOWLOG", "LEN"), v.Require(0, "QUORD.SLOWLOG"))
}

// Slowlog returns entries of the slow logs of all nodes, with the arguments that the viewer may read.
func (r *Reports) Slowlog(ctx context.Context, v Viewer, o SlowlogOptions) (admin.Slowlog, error) {
	if err := v.requireSlowlog(); err != nil {
		return admin.Slowlog{}, err
	}
	answers, missing, err := r.gather(ctx, o.Count, func(rows int) question { return question{Slowlog: &SlowlogOptions{rows, o.Slowest}} })
	if err != nil {
		return admin.Slowlog{}, err
	}
	out := admin.Slowlog{Missing: missing}
	var all, culprits []Slow
	for _, a := range answers {
		out.Total += a.Total
		all, culprits = appendOfNode(all, a.Slow, a.node), appendOfNode(culprits, a.Culprits, a.node)
	}
	out.Commands, out.Culprits = v.show(o.choose(all)), v.show(o.choose(culprits))
	return out, nil
}

// appendOfNode appends the entries in the answer of a node.
func appendOfNode(all, entries []Slow, node string) []Slow {
	for _, s := range entries {
		if s.node = node; len(s.Args) > 0 {
			all = append(all, s)
		}
	}
	return all
}

// show returns entries with the arguments that the viewer may read.
func (v Viewer) show(entries []Slow) []admin.SlowCommand {
	shown := []admin.SlowCommand{}
	for _, s := range entries {
		c := admin.SlowCommand{
			Node: s.node, TimeMillis: s.TimeMicros / 1000, Micros: s.Micros, WorkMicros: s.WorkMicros, Pipelined: s.Pipelined,
			User: s.User, Addr: s.Addr, Name: s.Name,
		}
		args := v.visibleArgs(&s)
		for _, arg := range args {
			c.Args = append(c.Args, string(arg))
		}
		c.Hidden = len(args) < len(s.Args)
		shown = append(shown, c)
	}
	return shown
}
