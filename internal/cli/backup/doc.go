// Package backup makes, verifies and restores backups of a running cluster.
//
// Take asks the cluster for a cut (package cut), reads each tablet's snapshot at a replica, and writes files to a bucket. Verify reads
// all of them. Restore verifies them, and then stores their content with commands, so the cluster may have any size.
//
// # Files
//
// A backup is a folder, named by its time in UTC and the beginning of the cluster's id:
//
//	20261225T213000.123Z-5f3a9c1e/000000.chunk
//	                              000001.chunk ...
//	                              manifest.json
//
// The chunks together hold a sequence of items (package parts): the keyspaces, the users, and the content of each tablet. A chunk has
// about 4 MiB of whole items, and a Time item before its first key. It is compressed with zstd, and then perhaps encrypted with age.
// Tablets that were read at once take turns. Each turn has whole keys, and a Time item before the first one.
//
// The manifest is written last, after all chunks are durable. Without it there is no backup. It is never encrypted, and names no keys:
//
//	{"sha256": the checksum of the next field's bytes, "backup": a Manifest}
//
// Every later version reads these files. A change that an earlier version would misread needs a new Manifest.Format.
//
// # Concurrency
//
// Each call has its own connections and goroutines, which have ended when it returns.
package backup
