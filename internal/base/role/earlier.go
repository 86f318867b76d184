package role

import "regexp"

// The tools of format 4 and earlier mark no connection, and repeat their work after most errors. READONLY ends them. A promoted cluster
// refuses each of their imports and restores that it can recognise:
//
//   - A tool with attempts names its job.
//   - A restore records its progress in the registry, and sends QUORD.STORE.
//   - `quord import --from` and a follower change their set of copied keys before they store keys, and read it before they delete any.
//     Those of formats 1 and 2 remove elements of large collections without that step.
//
// A tool without an attempt may stall after that step, and later send its SETs on a new connection, as an ordinary client does. So a
// cluster does not become a standby while such a tool is connected, or while it has a set of copied keys. The set outlasts the connection.

// EarlierToolName is the name that a node gives to the connection of an import or a restore with neither a mark nor an attempt.
const EarlierToolName = "quord-copy-of-an-earlier-release"

// CopiedPrefix begins the name of the set in which `quord import --from` and `quord restore --follow` keep the names of the keys that they have copied.
const CopiedPrefix = "quord:imported:"

var jobOfCopy = regexp.MustCompile(`(?s)^(restore|import .* into -?\d+)$`)

// IsOfCopy reports whether a job is that of `quord import` or `quord restore`.
func IsOfCopy(job string) bool { return jobOfCopy.MatchString(job) || IsOfRestore(job) }

// ErrEarlierTool is the error reply to an import or a restore without a mark.
const ErrEarlierTool = "READONLY this cluster is no longer a standby, and refuses the imports and restores of earlier releases: " +
	"use the `quord` of the cluster's release"

// RefusalWithoutMark is like Refusal for a connection that has no mark.
func (r Role) RefusalWithoutMark(job string) string {
	if r.IsPromoted() && IsOfCopy(job) && !IsOfRestore(job) { // the present release cannot follow there either
		return ErrEarlierTool
	}
	return r.Refusal(job)
}
