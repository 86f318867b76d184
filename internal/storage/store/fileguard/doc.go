// Package fileguard guards the files of a store against a disk that is full, fails or damages data, and against changes of the directory
// from outside. It is the file system through which Pebble and the journal work. It knows the formats of Pebble's files, but neither the
// database nor its keys. It calls the store only to report a failure, and to ask whether there was one.
//
// # Invariants
//
//   - After Opened, a failed write or sync is reported before its caller learns of it (watch.go). A failed sync is never repeated. A write
//     that finds the disk full is repeated once, after the ballast was removed (ballast.go).
//   - Each read of a table or a blob file is verified. Pebble never learns of damage that the parity covers (mend.go).
//   - Mending writes only sectors whose restored content has the right checksum, and nothing after a failure.
//   - A table is complete without its parity. So a parity is not synced, and its errors are no failure (vital.go).
//   - Adopt accepts a file that is missing or has the wrong size only if its parity restores it, or if it was marked as damaged before.
//   - Only proof that the directory is gone (directory.go), or that a copy was put over it (stamp.go), is a failure.
//
// # Concurrency
//
// FindBallast, Identify, Adopt and MendVital belong to the start of the store, in this order. Any number of goroutines may call the other
// methods. One file is mended at a time. The package starts no goroutine.
//
// # Files
//
//	BALLAST     reserved disk space, which is freed when the disk is full; see ballast.go. Its name is BALLAST.new until
//	            the space is allocated
//	STAMP       tells an open store that a copy was put over it (stamp.go). It may be missing
//	N.parity    restores a damaged sector of the table N.sst (vital.go). It may be missing, and earlier releases ignore it:
//	            size of the table (8 bytes), the XOR of its even sectors of 4 KiB, that of its odd ones, CRC32C (4) of each
//	            sector, CRC32C (4) of all before it
//	N.blob-parity  the same for N.blob
//	N.damaged   empty: a read has found N.sst or N.blob damaged beyond its parity, so Adopt accepts it in any size
package fileguard
