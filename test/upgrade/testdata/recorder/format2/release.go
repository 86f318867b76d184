package main

import (
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/internal/redis/eviction"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/txn"
)

// This file has the parts of the recorder that differ between the releases.

// These types are in another package from format 3 on.
type (
	spec          = command.Spec
	view          = command.View
	argument      = command.Argument
	watchedKey    = command.WatchedKey
	transaction   = command.Transaction
	queuedCommand = command.TransactionCommand
)

// internalWrites are the internal commands that enter a log.
const internalWrites = "_clear _clearall _swap _exec _loadscript _function _setlibraries _flushscripts _settime " +
	"_prepare _commit _finish _repeat _merge _droprejected _eval _evalsha _fcall"

// raise gives the current tablet the format of the release.
func (r *recorder) raise() {
	r.apply(r.entry(statemachine.SetFormat, statemachine.FormatCommands(format.Two)...))
}

// propose completes an entry as a leader does, and reports whether a leader would propose it. A leader refuses the commands that
// a tablet cannot evaluate.
func (r *recorder) propose(e *statemachine.Entry) bool {
	if e.Kind != statemachine.Write && e.Kind != statemachine.SetTime {
		return true
	}
	e.ScriptLimit = r.scriptLimit
	e.Commands = slices.DeleteFunc(slices.Clone(e.Commands), func(c request.Command) bool {
		one := []request.Command{c}
		return statemachine.CheckKnown(one) != nil || statemachine.Needs(one) > r.at.state.Format()
	})
	return len(e.Commands) > 0
}

// findEvictable returns the keys that expire soonest, or random ones.
func (r *recorder) findEvictable(soonest bool, limit int) (statemachine.KeyList, error) {
	by := eviction.Settings{Policy: eviction.Policy{Order: eviction.Random}, Samples: 5}
	if soonest {
		by.Policy = eviction.Policy{Order: eviction.Soonest, Volatile: true}
	}
	return r.at.applier.FindEvictable(r.reading(), by, limit)
}

// withVersions adds the state that the versions of keys depend on.
func withVersions(s *statemachine.State, c *statemachine.ReadContext) *statemachine.ReadContext {
	c.Removed, c.Swaps = s.Removed, s.Swaps
	return c
}

// newSequence returns a sequence with all commands of the release.
type sequenceConfig = gen.Config

func newSequence(cfg gen.Config) *gen.Sequence {
	cfg.Format2 = true
	return gen.New(cfg)
}

// newDraft returns the draft of a batch.
func (r *recorder) newDraft(from *source, cfg statemachine.DraftConfig) *statemachine.Draft {
	cfg.Source = from
	return statemachine.NewDraft(cfg)
}

// slotOf returns the slot in which a batch finds a key.
func (r *recorder) slotOf(k txn.Key) uint16 { return slot.Of([]byte(k.Name)) }

// withHistory adds what the current tablet keeps of a batch in its history.
func (r *recorder) withHistory(c txn.Changes, _ *statemachine.Draft) txn.Changes { return c }

// ownChapters records what the earlier releases lack.
func (r *recorder) ownChapters() {
	r.conversions()
	r.longStrings()
	r.gained()
	r.restrictedScripts()
	r.restores()
	r.ledgers()
	r.hints()
	r.batches()
}

func plainGroups() []string { return gen.Groups() }
