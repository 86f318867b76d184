package main

import "github.com/quorddb/quord/internal/redis/command/gen"

const releaseFormat, internalWrites = 7, internalWrites5

func (r *recorder) ownChapters() {
	r.chaptersOfFormat6()

	r.newHeaders()
	r.tails()
	r.clocksOfScripts()
}

// sequenceConfig is the gen.Config of earlier releases. The sequences of this one always have all commands.
type sequenceConfig struct {
	Seed                                uint64
	Now                                 int64
	MaxValue, Keys                      int
	Group                               string
	Databases, Large, Valkey, Commands6 bool
}

func newSequence(c sequenceConfig) *gen.Sequence {
	return gen.New(gen.Config{Seed: c.Seed, Now: c.Now, MaxValue: c.MaxValue, Keys: c.Keys, Group: c.Group, Databases: c.Databases, Large: c.Large})
}

func moduleGroups() []string { return []string{"bloom", "json", gen.SketchGroup} }

func plainGroups() []string { return gen.Collections() }
