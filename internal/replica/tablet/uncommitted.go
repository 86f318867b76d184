package tablet

import "slices"

// AwaitsFollowers reports whether a group of the turn leads, and has entries on disk that are not committed yet. It is valid from Persisted
// until the next Reset.
func (t *Turn) AwaitsFollowers() bool {
	return slices.ContainsFunc(t.Groups, func(g *Group) bool {
		return g.leading && !g.fastPath.on && g.raft.BasicStatus().GetCommit() < g.log.last
	})
}
