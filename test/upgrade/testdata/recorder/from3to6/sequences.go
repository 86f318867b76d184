package main

import "github.com/quorddb/quord/internal/redis/command/gen"

type sequenceConfig = gen.Config

func newSequence(cfg gen.Config) *gen.Sequence {
	cfg.Format2, cfg.Format3 = true, true
	return gen.New(cfg)
}

func moduleGroups() []string { return gen.ModuleGroups() }

func plainGroups() []string { return gen.Groups() }
