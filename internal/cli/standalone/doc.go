// Package standalone does the work around a node that runs in the place of redis-server: it imports and saves the data of Redis,
// applies the settings, and behaves towards scripts and service managers as Redis does.
//
// Package lineage decides how a start and a save treat the files of Redis.
//
// # The directory
//
// The node lies below the directory of Redis:
//
//	dump.rdb, appendonlydir/   the files of Redis, or of the latest save
//	NAME.before-quord          a file of Redis that a save has renamed
//	NAME.before-serve          a file of the last save, after `quord serve` has taken over
//	quord-saving               the draft of a save
//	quord-node/                the node
//	quord-node.before-import/  a node without writes that a new import has replaced
//	quord-node/lineage         the lineage.Record; releases before 0.7.0 have none
//	quord-node/unwritten       the lineage.Mark
//	quord-node/run-N-KEY       empty: the latest lineage.Run
//	quord-node/importing       empty: the import is incomplete
//	quord-node/imported        the same file afterwards; before release 0.8.0, a list of the files of Redis
//	quord-node/file-names      the settings that have named the files of Redis at the first start, as one line (namesLine)
//	quord-node/saved           the mark of the latest save (markFormat); while a save renames files, also those of the files before it
//	quord-node/fetched         the mark of the latest file for `redis-cli --rdb`, and that of an earlier one which is the RDB file
//	quord-node/left            the settings (namesLine) of a last save for Redis, until the next start; earlier releases wrote other text
//
// A list has a line for each file with data: its quoted name, its size in bytes, and its time of modification in nanoseconds since 1970.
//
// # Invariants
//
//   - The file importing is on disk before the node exists, and is renamed before the first client is accepted. So a node with this
//     file holds no write of a client, and the next start deletes it.
//   - An import is complete only if the files of Redis still have the same content at its end.
//   - The node has bound its addresses before the import begins. So a Redis that still serves there stops the start.
//   - The mark is withdrawn, durably, before a write of a client is executed. A node of `quord serve` withdraws it at its start.
//   - A save replaces only a file whose mark is recorded. It records its own mark before the file gets its name.
//   - Every start stores all users and all parameters that the settings can name. Nothing of earlier settings remains.
//
// # Concurrency
//
// A lock on quord-node keeps other processes out. Only Save, Fetch, WarnOfSaves, the methods of the mark and the timer of AskForTime run on other goroutines.
package standalone
