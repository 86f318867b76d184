package main

import "github.com/quorddb/quord/internal/replica/statemachine"

const releaseFormat, internalWrites = 3, internalWrites3

func withVersions(s *statemachine.State, c *statemachine.ReadContext) *statemachine.ReadContext {
	c.Removed, c.Swaps = s.Removed, s.Swaps
	return c
}

func (r *recorder) ownChapters() { r.chaptersOfFormat3() }
