package core

import (
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/serving/family"
)

// Package family finds the prefixes whose keys belong together. This file carries its proposals in the statuses, and describes them.

// learner is this node's part in learning families.
type learner struct {
	report []wire.Family // for this node's status
}

// tick renews this node's report.
func (l *learner) tick(c *Core) {
	l.report = nil
	if proposals := c.cfg.Families.Tick(c.now.Mono, c.Slots().Layout()); len(proposals) > 0 {
		for _, p := range prefixesOf(c.members.Registry()).Report(proposals) {
			l.report = append(l.report, wire.Family(p))
		}
	}
}

// prefixesOf returns the prefixes that stand in the way of a family.
func prefixesOf(r *registry.Registry) *family.Cluster {
	l := r.Layout()
	all := &family.Cluster{Learned: l.Learned().Prefixes(), Released: r.Released()}
	if l.IsMoving() {
		all.Learned = l.NextFamilies.Prefixes()
	}
	for _, k := range ruledKeyspaces(r) {
		if k.Prefix != "" {
			all.Ruled = append(all.Ruled, k.Prefix)
		}
	}
	return all
}

// wantedFamilies returns the families that the nodes propose. It returns none while they would gain nothing: there is one tablet, and
// spanning commands do not hinder its split.
func wantedFamilies(c *Core) []family.Proposal {
	var reported []family.Proposal
	useful := len(c.tablets) > 1
	for _, id := range c.members.Members() {
		if n, ok := c.members.Node(id); ok && n.Status != nil && c.members.Live(id) {
			useful = useful || decisionOf(&n.Status.Growth).Hindered()
			for _, f := range n.Status.Growth.Families {
				reported = append(reported, family.Proposal(f))
			}
		}
	}
	if !useful || len(reported) == 0 {
		return nil
	}
	return prefixesOf(c.members.Registry()).Choose(reported)
}

// describeLearning returns the families of a status, or nil.
func describeLearning(c *Core) *admin.FamilyStatus {
	r := c.members.Registry()
	out := &admin.FamilyStatus{Learned: len(r.Layout().Learned().Prefixes()), Proposed: []admin.Prefix{}}
	for _, p := range wantedFamilies(c) {
		out.Proposed = append(out.Proposed, admin.Prefix{Prefix: p.Prefix, CommandsPerSecond: float64(p.Rate)})
	}
	switch {
	case len(out.Proposed) == 0 && out.Learned == 0:
		return nil
	case len(out.Proposed) == 0:
	case !r.Settings().Has(format.MovedKeys):
		out.Advice = fmt.Sprintf("in one slot they would need no coordinator. From format %d on, keys can move there", format.MovedKeys.Since)
	default:
		out.Advice = "in one slot they would need no coordinator: `quord keyspace set PREFIX --together`"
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
