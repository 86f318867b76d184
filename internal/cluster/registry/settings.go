package registry

import (
	"errors"
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/base/unicode15"
	"github.com/quorddb/quord/internal/cluster/placement"
)

// Bounds of Settings.ReplaceAfter.
const (
	MinReplaceAfter = 100 * time.Millisecond
	MaxReplaceAfter = 365 * 24 * time.Hour
)

// Format is the newest format that this version knows. A format covers everything that nodes store and send, so that a
// cluster can be upgraded node by node: see Settings.Format.
const Format = uint32(format.Newest)

// Settings are the settings of the whole cluster.
type Settings struct {
	// Replicas is the number of replicas of each tablet, 1 to 7 (N).
	Replicas int `json:"replicas"`
	// Tablets is the number of tablets that the cluster began with, a power of two from 1 to 16384. It never changes;
	// Registry.Slots has the current tablets.
	Tablets int `json:"tablets"`
	// ReplaceAfter is the time after which the replicas of an unreachable node are replaced.
	ReplaceAfter time.Duration `json:"replace_after"`
	// Format is the format in which all nodes store and send data. Every member knows it. It never decreases.
	Format uint32 `json:"format"`

	// The following settings need format 2.

	// SplitMultiKey makes MSET, MGET and similar commands atomic only within each tablet, as in format 1. A raise from format 1 sets it
	// if there are several tablets, unless the command has this field (upgrade.Raise).
	SplitMultiKey bool `json:"split_multi_key,omitempty"`
	// OrderedPipelines makes every write wait for all earlier commands of its pipeline.
	OrderedPipelines bool `json:"ordered_pipelines,omitempty"`
	// NeverSplit leaves all splits of tablets to the operator.
	NeverSplit bool `json:"never_split,omitempty"`

	// IndependentPipelines lets consecutive calls of one script run side by side. It needs format 3, and excludes OrderedPipelines.
	IndependentPipelines bool `json:"independent_pipelines,omitempty"`
	// UnorderedPipelines keeps the order of writes only within a slot. It needs format 6, and excludes the other kinds of pipelines.
	UnorderedPipelines bool `json:"unordered_pipelines,omitempty"`

	// LeaderZones names the zones in which the leaders should be, with commas between them. Empty means any zone. It needs format 5.
	LeaderZones string `json:"leader_zones,omitempty"`
}

// DefaultSettings returns the settings of a new cluster, unless its creator chooses others.
func DefaultSettings() Settings {
	return Settings{Replicas: 3, Tablets: 1, ReplaceAfter: 5 * time.Minute, Format: Format}
}

// Validate returns an error that names an invalid value and the allowed range.
func (s Settings) Validate() error {
	switch {
	case s.Replicas < 1 || s.Replicas > placement.MaxReplicas:
		return fmt.Errorf("replicas %d: want 1 to %d", s.Replicas, placement.MaxReplicas)
	case !slot.ValidTablets(s.Tablets):
		return fmt.Errorf("tablets %d: want a power of two from 1 to %d", s.Tablets, slot.Count)
	case s.ReplaceAfter < MinReplaceAfter || s.ReplaceAfter > MaxReplaceAfter:
		return fmt.Errorf("replace_after %v: want %v to %v", s.ReplaceAfter, MinReplaceAfter, MaxReplaceAfter)
	case s.Format < 1:
		return fmt.Errorf("format %d: want 1 or more", s.Format)
	case !s.Has(format.TabletSettings) && (s.SplitMultiKey || s.OrderedPipelines || s.NeverSplit):
		return fmt.Errorf("format %d: multi-key, pipelines and split need format %d", s.Format, format.TabletSettings.Since)
	case s.IndependentPipelines && !s.Has(format.IndependentCalls):
		return fmt.Errorf("format %d: independent pipelines need format %d", s.Format, format.IndependentCalls.Since)
	case s.IndependentPipelines && s.OrderedPipelines:
		return errors.New("pipelines: want ordered or independent, not both")
	case s.UnorderedPipelines && !s.Has(format.UnorderedPipelines):
		return fmt.Errorf("format %d: unordered pipelines need format %d", s.Format, format.UnorderedPipelines.Since)
	case s.UnorderedPipelines && (s.OrderedPipelines || s.IndependentPipelines):
		return errors.New("pipelines: want only one of ordered, independent and unordered")
	case s.LeaderZones != "" && !s.Has(format.LeaderZones):
		return fmt.Errorf("format %d: leader-zones needs format %d", s.Format, format.LeaderZones.Since)
	case len(s.LeaderZones) > maxLeaderZones || !printable(s.LeaderZones):
		return unicode15.Errorf("leader-zones %.100q: want at most %d bytes of printable text", s.LeaderZones, maxLeaderZones)
	}
	return nil
}

// Has reports whether a rule holds in the format of the cluster.
func (s Settings) Has(r *format.Rule) bool { return format.Number(s.Format).Has(r) }

// maxMembers returns the largest number of members.
func (s Settings) maxMembers() int {
	if !s.Has(format.LargeClusters) {
		return 1024
	}
	return MaxMembers
}
