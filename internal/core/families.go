package core

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/serving/family"
	"github.com/quorddb/quord/internal/serving/layouts"
	"github.com/quorddb/quord/internal/serving/mover"
)

// Package family finds the prefixes whose keys belong together. This file carries its proposals in the statuses, begins the
// moves, and describes the families.

// learner is this node's part in learning families.
type learner struct {
	report []wire.Family // for this node's status
	// The leader of the system group uses these.
	attempts family.Attempts
	busy     bool // it counts the keys of families, or proposes their move
}

// tick renews this node's report. The leader of the system group also begins to learn the families that the nodes propose.
func (l *learner) tick(c *Core) {
	l.report = nil
	var asked []string
	if reports := familyReports(c); reports != nil {
		asked = prefixesOf(c.members.Registry()).Asked(reports)
	}
	if proposals := c.cfg.Families.Tick(c.now.Mono, c.Slots().Layout(), asked); len(proposals) > 0 {
		for _, p := range prefixesOf(c.members.Registry()).Report(proposals) {
			l.report = append(l.report, wire.Family(p))
		}
	}
	r := c.members.Registry()
	if now := r.Layout(); l.busy || !c.node.LeadsSystem() || notLearning(r) != "" || now != nil && now.Changing || r.Rescue().Due() {
		return
	}
	learn := l.attempts.Begin(c.now.Mono, wantedFamilies(c))
	if len(learn) == 0 {
		return
	}
	l.busy = true
	c.layouts.Mover.Survey(registry.BeginMove{Version: r.Layout().Number(), Learn: learn, Release: prefixesOf(r).Absorbed(learn)}, func(s mover.Survey, err error) {
		if err != nil {
			l.end(c, learn, err)
			return
		}
		l.move(c, &s)
	})
}

// move proposes the move of those surveyed families that are small enough, and that the operator has not forbidden meanwhile.
func (l *learner) move(c *Core, s *mover.Survey) {
	r, begin := c.members.Registry(), s.Begin
	prefixes := prefixesOf(r)
	begin.Learn = slices.DeleteFunc(slices.Clone(begin.Learn), func(p string) bool {
		size := s.Families[p]
		if size.Bytes > family.MaxBytes {
			c.log.Warn("a prefix is too large to be kept together", "prefix", p, "bytes", size.Bytes, "limit_bytes", family.MaxBytes)
		} else if prefixes.Admits(p) && notLearning(r) == "" {
			return false
		}
		begin.Keys -= size.Keys
		return true
	})
	if l.busy = len(begin.Learn) > 0; l.busy {
		begin.Release = prefixes.Absorbed(begin.Learn)
		c.Change(registry.Command{BeginMove: &begin}, func(err error) { l.end(c, begin.Learn, err) })
	}
}

func (l *learner) end(c *Core, prefixes []string, err error) {
	l.busy = false
	if err != nil {
		c.log.Warn("prefixes cannot be kept together at present", "prefixes", prefixes, "error", err)
		return
	}
	c.log.Info("commands use the keys of these prefixes together: each moves into one slot", "prefixes", prefixes)
}

// notLearning returns the advice for a cluster that learns no families, or "".
func notLearning(r *registry.Registry) string {
	switch {
	case !r.Settings().Has(format.MovedKeys):
		return fmt.Sprintf("after `quord set format %d`, the cluster moves each prefix into one slot", format.MovedKeys.Since)
	case r.Parameters()[family.Setting] == family.Manual:
		return "they stay spread because of `quord set together manual`. `quord keyspace set PREFIX --together` moves one into a slot"
	}
	for _, w := range r.Layout().AllWritable() {
		if w.Prefix == "" {
			return fmt.Sprintf("they stay spread because %s is always writable: a prefix has keys in every database, and such keys cannot move", w.Keyspace)
		}
	}
	return ""
}

// prefixesOf returns the prefixes that stand in the way of a family.
func prefixesOf(r *registry.Registry) *family.Cluster {
	l := r.Layout()
	all := &family.Cluster{Learned: l.Learned().Prefixes(), Released: r.Released()}
	if l.IsMoving() {
		all.Learned = l.NextFamilies.Prefixes()
	}
	for _, k := range layouts.Ruled(r) {
		if k.Prefix != "" {
			all.Ruled = append(all.Ruled, k.Prefix)
		}
	}
	return all
}

// familyReports returns the report of each live node. It returns nil if all are empty, and while families would gain nothing: there is one
// tablet, and spanning commands do not hinder its split.
func familyReports(c *Core) (reports [][]family.Proposal) {
	useful, some := len(c.tablets) > 1, false
	for _, id := range c.members.Members() {
		if n, ok := c.members.Node(id); ok && n.Status != nil && c.members.Live(id) {
			var report []family.Proposal
			for _, f := range n.Status.Growth.Families {
				report, some = append(report, family.Proposal(f)), true
			}
			reports, useful = append(reports, report), useful || decisionOf(&n.Status.Growth).Hindered()
		}
	}
	if !useful || !some {
		return nil
	}
	return reports
}

// wantedFamilies returns the families that the nodes propose.
func wantedFamilies(c *Core) []family.Proposal {
	reports := familyReports(c)
	if reports == nil {
		return nil
	}
	return prefixesOf(c.members.Registry()).Choose(reports)
}

// describeLearning returns the families of a status, or nil.
func describeLearning(c *Core) *admin.FamilyStatus {
	r := c.members.Registry()
	out := &admin.FamilyStatus{Learned: len(r.Layout().Learned().Prefixes()), Proposed: []admin.Prefix{}}
	for _, p := range wantedFamilies(c) {
		out.Proposed = append(out.Proposed, admin.Prefix{Prefix: p.Prefix, CommandsPerSecond: float64(p.Rate)})
	}
	if len(out.Proposed) > 0 {
		out.Advice = cmp.Or(notLearning(r), "the cluster moves each prefix into one slot, unless it has over 256 MiB, or a key over 32 MiB")
	} else if out.Learned == 0 {
		return nil
	}
	return out
}

// describeFamilies describes the families of a layout, in the order of their prefixes.
func describeFamilies(l *slot.Layout, slots *slot.Map) []admin.Family {
	now, next := l.Learned(), l.Learned()
	if l.IsMoving() {
		next = l.NextFamilies
	}
	list := []admin.Family{}
	for _, p := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(now.Prefixes(), next.Prefixes())))) {
		at := slot.Keyspace{Prefix: p}.Slot()
		f := admin.Family{
			Prefix: p, Slot: int(at), Tablet: int(slots.Tablet(at)), State: "learned",
			Promise: "The cluster has found that commands use these keys together, and keeps those without a {tag} in one slot.",
		}
		switch {
		case !now.Has(p):
			f.State = "beginning"
		case !next.Has(p):
			f.State = "ending"
		}
		list = append(list, f)
	}
	return list
}
