package role

import "regexp"

// The tools of format 4 and earlier mark no connection, and repeat their work after most errors. READONLY ends them. A promoted cluster
// recognises them in two ways:
//
//   - A tool with attempts names its job. `quord import --from` sends the same commands with and without --follow, until it has copied all
//     keys. So the tablets refuse such a job only if they know it from before the promotion.
//   - A tool without attempts has nothing but its set of copied keys, which it changes before it stores keys, and reads before it deletes any.

// CopiedPrefix begins the name of the set in which `quord import --from` and a follower keep the names of the keys that they have copied.
const CopiedPrefix = "quord:imported:"

// importOfServer matches "import SERVER/DATABASE into DATABASE". The job for a file has a colon and a size in the place of the first database.
var importOfServer = regexp.MustCompile(`^import .*/-?\d+ into -?\d+$`)

// MayFollow reports whether a job is that of `quord import --from`.
func MayFollow(job string) bool { return importOfServer.MatchString(job) }

// ErrEarlierTool is the error reply to a tool of an earlier release that may be a follower.
const ErrEarlierTool = "READONLY this cluster is no longer a standby, and this program of an earlier release may be a follower: " +
	"for a deliberate import, use `quord import` of the cluster's release"
