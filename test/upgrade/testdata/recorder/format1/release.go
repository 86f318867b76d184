package main

import (
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

// This file has the parts of the recorder that differ between the releases. That of format 2 describes them.

type (
	spec          = command.Spec
	view          = command.View
	argument      = command.Argument
	watchedKey    = command.WatchedKey
	transaction   = command.Transaction
	queuedCommand = command.TransactionCommand
)

const internalWrites = "_clear _clearall _swap _exec _loadscript _function _setlibraries _flushscripts _settime"

func (r *recorder) raise() {}

func (r *recorder) propose(*statemachine.Entry) bool { return true }

func (r *recorder) findEvictable(soonest bool, limit int) (statemachine.KeyList, error) {
	return r.at.applier.FindEvictable(r.reading(), soonest, limit)
}

func withVersions(_ *statemachine.State, c *statemachine.ReadContext) *statemachine.ReadContext {
	return c
}

type sequenceConfig = gen.Config

func newSequence(cfg gen.Config) *gen.Sequence { return gen.New(cfg) }

func (r *recorder) ownChapters() {}

func plainGroups() []string { return gen.Groups() }
