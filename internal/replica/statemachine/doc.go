// Package statemachine is the replicated state machine of a tablet: it applies the entries of a log to the tablet's
// state. It knows nothing about Raft, and package tablet calls it with committed entries only.
//
//   - An Entry is one entry of the log: the commands of a write, with the tablet time and a random seed.
//   - An Applier applies entries. It answers retries of writes from the stored results, has the Machine execute the
//     commands, and collects the changes until the caller writes them to the store.
//   - A Machine executes commands. There are two: Data, for keys and Redis commands, and the registry of the system
//     group (package core).
//   - State is the part of the state that each replica keeps in memory, and that the tablet's head stores.
//
// The rest of the state is in the store. Ranges lists its keys, so that a snapshot can copy or replace it.
//
// # Invariants
//
//   - The effect of an entry depends only on the entry and on all earlier entries. Replicas apply different numbers of
//     entries together, so an entry sees the pending changes of earlier ones, in Get and in Scan, as if they were in the
//     store.
//   - Commands change the pages of collections in memory, and Flush writes each once (page_files.go). Replies, limits and
//     checksums do not depend on the entries after which a replica flushes.
//   - A write is applied at most once. It is identified by its RequestID, and a retry gets the stored result.
//   - An entry takes effect completely or not at all. If it needs damaged data, no entry since the last Flush takes
//     effect. On the only replica of a tablet, the command is refused instead.
//   - A hint is merged at most once, unless later writes supersede it (merge.go). Each write to an always-writable key sets stamps.
//   - Expired keys are deleted by entries only. Until then, commands treat them as absent.
//   - A key with an expiry has exactly one entry in the expiry index, at that time or earlier (expiry_index.go). The leader knows when
//     to look at each entry (expiry_schedule.go).
//   - An entry is evaluated by the rules of the format that the tablet has at its position, whichever version applies it.
//     From format 2 on, a replica stops at an entry that it does not understand (format.go).
//   - When a tablet is split, each part of its state belongs to a slot and goes to one half, or is copied to both. Part of
//     the state in the store is declared in storedKinds, and that in memory by the tags of State.
//
// # Formats
//
// Keys in the store, integers in big endian (package record describes the keys of the data):
//
//	'w' tablet (4) node (16) boot (8) number (8)    a result too large for the head: replies (AppendReplies), sealed
//	'w' tablet (4) node (16)                        a parked session: a deduplication table with only this one, sealed
//
// The stamps, marks and rejected hints of always-writable keyspaces are described in stamps.go and hint_state.go, and the
// records of history in package backlog. Package deletions describes the deletions that a tablet remembers for WATCH.
//
// Format of a log entry (numbers are uvarint unless a size is given):
//
//	only for a write with an Info: 29 (1 byte), the version, maxmemory, and the policy; each text follows its length
//	only for a write with a Publishing: 30 (1 byte), the number of channels, for each its hash (8 bytes) and its receivers,
//	      then the length and the bytes of a batch's messages
//	only for a write with scripts, if there are subscribers: 28 (1 byte), and which channels were counted (1 byte, command.Counted)
//	only for a write or an eviction with keyspaces: 31 (1 byte), and their quota.Marks
//	kind (1 byte; 1: commands, 2: expiry, 3: dismissal, 4: set the time, 5: count for a split, 6: split, 7: eviction,
//	      8: cross-slot read, 9: set the layout, 10: move elements, 11: set the format, 12: cut for a backup,
//	      13: remove old stamps, 14: count keyspaces, 15: set the history;
//	      plus 128 if there was no room for more data, plus 64 if there is a limit of scripts, plus 32 if one of memory)
//	request id: node (16 bytes), boot, number, low
//	time (8 bytes, milliseconds since 1970)  seed (8 bytes)  maximum size of a value
//	how often the tablet time had been set when the leader proposed the entry, and the version of the tablet's layout then
//	the limit of scripts in milliseconds and that of memory in MiB, each only if it is not the default
//	the commands (AppendCommands)
//
// An expiry has a command for each database. Its arguments are the keys, and its database is that of the stored keys. A
// dismissal is for package tablet: it changes the replicas, and here only the time. The arguments of an eviction and of the
// entries for a split are described in entry.go and split_order.go. Decoders reject damaged input by its checksum or its
// structure.
//
// # Concurrency
//
// The package is pure. One goroutine uses an Applier. Many goroutines may read from a Data machine.
package statemachine
