// Package store stores the state and the Raft logs of a node on disk, in a journal and in Pebble. Only it and the packages
// below it use Pebble.
//
// It owns one directory, which only one process may use at a time. It implements kv.Store. Each Write is one record of
// the journal, without its derived parts, which follow from the log entries there (derived.go). The changes of a Write
// stay in memory until a checkpoint moves them to Pebble in one batch. Pebble has no write-ahead log of its own: after a
// crash, Open replays the journal from the last checkpoint. So a Write costs one append and a few updates of hash tables. A key
// that is overwritten often reaches the disk once per checkpoint, and most log entries never reach the tables. Reclaim
// frees the space of deleted data (space.go). Large amounts of sorted pairs become tables at once (bulk.go, ingest.go), and so does a
// checkpoint of loaded changes (load.go).
//
// Open returns an error that describes the problem if the directory has a newer format or format 0, holds other files,
// or if its database or journal is missing or damaged. The package does not interpret keys and entries.
//
// # Invariants
//
//   - A Write is visible when Apply returns, and durable when Wait of its Pending returns. A Write without sync may
//     stay in the memory of the process until the next sync, so it can be lost even if only the process ends.
//   - The derived parts of a Write are durable with the next checkpoint, which Close takes too. The journal gets them
//     earlier only if another change needs them (kv.Derived).
//   - Pebble never contains a Write that the journal has not synced: the journal is synced before each checkpoint.
//   - After a failed sync, or a failed flush or compaction (background.go), every later Apply and Wait fails with the first
//     cause (Err, Config.OnFailure). Nothing is retried, because the state of the disk after a failed fsync is unknown.
//     Only a write that finds the disk full, or is cut short, is repeated: whole, and with its sync.
//     Reads still work, but may return writes that are lost after a restart, so the node must stop serving. If Pebble
//     cannot write its manifest, it may end the process soon afterwards; OnFailure has been called by then.
//   - Damage is reported as an error, with one exception: damage to the records of the very last sync looks like the
//     torn end of a journal after a crash, unless ProveIfQuiet or Close has followed it (proof.go). Open logs a torn end.
//   - No reader sees a value older than one that was visible before the read began, whether cached or not. No reader
//     sees an intermediate value within a Write.
//   - The memory for changes is bounded: Writes wait for a checkpoint when there are three times as many changes as
//     trigger one.
//
// A read looks for a key first among the residents and in the memtables (package overlay); a snapshot ignores Writes
// that are newer than itself. Then it looks in the cache of Pebble's values (package valuecache), and then in Pebble
// (lookup.go), unless a filter knows that the key is not there (key_filter.go). Prefetch prepares several reads (prefetch.go),
// and Fetch waits for the disk at many keys at once (fetch.go, readers.go). Of a value that is only replaced, it may read just the length (lengths.go).
// A checkpoint updates the cache, commits to Pebble, and then removes the memtables.
//
// # Concurrency
//
// applyMu serialises Apply. Any number of goroutines may read. Lock order: the counter of running reads
// (active_reads.go), the lock of the running checkpoint, applyMu, then one of groupMu, snapMu, the locks of the
// journal, or those of the packages overlay, valuecache and leaves. No other lock is taken under one of the latter. Close
// waits for running reads, so it must not be called within a Scan. One goroutine takes the checkpoints that are due,
// 64 read for fetches, and Pebble starts its own. Close waits for all of them. If Pebble panicked while it held its locks, its goroutines
// and the lock of the directory remain until the process ends.
//
// # The directory
//
//	LOCK        held while a process uses the directory
//	FORMAT      "quord-store 1\n": the format of everything else. It exists after the first successful Open; from then
//	            on, a missing database is an error
//	FORMAT.new  the same as FORMAT, during the first Open
//	journal/    the journal: package journal
//	N.blob      long values of Pebble's tables, after SeparateValues (separation.go)
//	BALLAST, STAMP, N.parity, N.blob-parity, N.damaged  package fileguard
//	temporary.N.dbtmp  a table of a Bulk or a load, perhaps with a parity; Open removes both
//	...         Pebble's files
//
// # Keys and values in Pebble, format 1
//
// Integers are big endian. The first byte of a key is its kind:
//
//	's'  key                              state: key and value of the caller, unchanged
//	'l'  group (4 bytes)  index (8 bytes) one entry of a group's log
//	'h'  group (4 bytes)                  hard state and start of a group's log; it exists exactly for the existing
//	                                      groups
//
// The value of a log entry:
//
//	type (1 byte, the caller's)  term (8 bytes)  data
//	CRC32C (4 bytes) of the key and all of the value before it
//
// The value of a hard state (44 bytes):
//
//	term (8 bytes)  vote (8 bytes)  commit (8 bytes)
//	start index (8 bytes)  start term (8 bytes)
//	CRC32C (4 bytes) of the key and all of the value before it
//
// A group has entries from start index + 1 on, without gaps. The last one is found by seeking.
//
//	'c'                                   the checkpoint: number of the last Write of the journal that Pebble contains
//	                                      (8 bytes), CRC32C (4 bytes) of the key and the value before it
//	'j'                                   the secret of the journal: journal.Config.Secret (4 bytes), CRC32C (4 bytes)
//	                                      of the key and the value before it
//
// A record of the journal is one Write, or withheld changes in the form of one. Integers are uvarints, and each byte string follows its length:
//
//	number of changes of logs, and for each:
//	  group  flags (1 byte: 1 destroy, 2 reset, 4 truncate, 8 hard state)
//	  reset: index, term   truncate: index, term   hard state: term, vote, commit    each where its flag is set
//	  number of entries; if there are any, the index of the first; for each: term, type (1 byte), data
//	number of changes of state, and for each:
//	  kind (1 byte: 1 set, 2 delete, 3 delete a range)  key  value or end of the range
//
// State values have no checksum here: the records of the caller contain one, which protects them end to end.
package store
