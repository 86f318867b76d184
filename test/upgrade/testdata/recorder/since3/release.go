package main

import (
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/backlog"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/txn"
)

// This file has the parts of the recorder that differ from format 2, whose release.go describes them.

type (
	spec          = eval.Spec
	view          = eval.View
	argument      = eval.Argument
	watchedKey    = eval.WatchedKey
	transaction   = eval.Transaction
	queuedCommand = eval.Command
)

const internalWrites3 = "_clear _clearall _swap _exec _loadscript _function _setlibraries _flushscripts _settime " +
	"_prepare _commit _finish _repeat _merge _droprejected _eval _evalsha _fcall _attempt"

// raise also switches the history on. It stays off in the chapters on limits, and in some that repeat the commands of another.
func (r *recorder) raise() {
	r.apply(r.entry(statemachine.SetFormat, statemachine.FormatCommands(releaseFormat)...))
	if !strings.HasPrefix(r.name, "limit") && !strings.HasSuffix(r.name, " binary") && !strings.HasSuffix(r.name, " 300 elements") {
		r.setHistory(usualHistory)
	}
}

func (r *recorder) propose(e *statemachine.Entry) bool {
	if e.Kind != statemachine.Write && e.Kind != statemachine.SetTime {
		return true
	}
	e.ScriptLimit = r.scriptLimit
	if r.amend != nil {
		r.amend(e)
	}
	e.Commands = slices.DeleteFunc(slices.Clone(e.Commands), func(c request.Command) bool {
		one := []request.Command{c}
		return statemachine.CheckKnown(one) != nil || statemachine.Needs(one) > r.at.state.Format()
	})
	return len(e.Commands) > 0
}

// findEvictable returns random keys of two databases. The leader's choice is no part of the format.
func (r *recorder) findEvictable(_ bool, limit int) (keys statemachine.KeyList, err error) {
	for db := range record.Database(2) {
		c := request.Command{Database: uint8(db)}
		lower, upper := record.Range(record.Head, db, r.at.state.Slots().First, r.at.state.Slots().Last())
		check(r.store.Scan(lower, upper, func(stored, _ []byte) bool {
			if _, _, key, _ := record.ParseKey(stored); r.oneIn(2) {
				c.Args = append(c.Args, slices.Clone(key))
			}
			return len(c.Args) < limit/2
		}))
		if len(c.Args) > 0 {
			keys = append(keys, c)
		}
	}
	return keys, nil
}

func (r *recorder) newDraft(from *source, cfg statemachine.DraftConfig) *statemachine.Draft {
	first := r.tablets[0].state
	cfg.Source, cfg.Format, cfg.History = wholeSource{from}, first.Format(), first.History().ID
	return statemachine.NewDraft(cfg)
}

// wholeSource is a statemachine.Source that returns each record with its value.
type wholeSource struct{ *source }

func (s wholeSource) Record(k txn.Key, _ bool) (*record.Record, bool) {
	return s.source.Record(k), false
}

func (s wholeSource) TimeOf(uint16) int64 { return s.r.now }

func (r *recorder) slotOf(k txn.Key) uint16 { return k.Slot(r.tablets[0].state.Layout()) }

// withHistory lets the first of the two tablets carry the commands.
func (r *recorder) withHistory(c txn.Changes, draft *statemachine.Draft) txn.Changes {
	if r.tablets[0].state.History().ID == 0 {
		return c
	}
	share := draft.Share()
	share.Tablets = []uint32{upperTablet}
	if r.at.id == upperTablet {
		share = backlog.Share{History: share.History, Kind: backlog.Part, Tablets: []uint32{0}}
	}
	c.History = share.Append(nil)
	return c
}

func (r *recorder) chaptersOfFormat3() {
	r.conversions()
	r.longStrings()
	r.gained()
	r.restrictedScripts()
	r.restores()
	r.ledgers()
	r.hints()
	r.batches()

	for _, group := range moduleGroups() {
		r.generated(group)
	}
	r.edges()
	r.lags()
	r.absentWatches()
	r.keysInScripts()
	r.databaseRules()
	r.memoryLimits()
	r.attempts()
	r.histories()
	r.keyspaces()
	r.moves()
}
