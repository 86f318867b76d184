// Package journal is a write-ahead log: a sequence of numbered records in append-only files.
//
// It owns the files *.journal of one directory. It does not interpret records. If durable records are missing, Open
// returns an error, not a shorter journal.
//
// # Invariants
//
//   - Records are numbered without gaps. A record is durable after a successful Sync of its number or of a later one.
//   - Records are durable before Open replays them, even if no caller had synced them.
//   - Records up to the number of the last Release may be missing or damaged. All later ones are kept.
//   - A part of a file that the disk cannot read counts as damaged.
//   - After a failed write or sync, every later Sync fails with the first cause. Nothing is retried, because the state
//     of the disk after a failed fsync is unknown.
//   - Records that are not durable may be lost in a crash, from some number on. Each record contains the number up to
//     which the journal was durable when it was written, and a trailer repeats it in a sector without records. So a missing
//     durable record can be distinguished from a torn end, with one exception: damage to the records of the very last sync
//     looks like a torn end.
//
// # What the disk must do
//
// A write repeats the durable records in its first sector of 4 KiB. If the power fails meanwhile, each byte must keep its old value or
// get its new one, in any order. A disk that destroys the sector instead has damaged it. Open reports that, unless the trailer is lost too.
//
// # Concurrency
//
// Only one goroutine at a time may call Append. Sync, Spill, Release, Trim and Stats are safe for concurrent use. Syncs are
// grouped: callers that wait during a sync share the next one. Lock order: fileMu, then bufMu. The package starts no
// goroutines.
//
// # The files, format 1
//
// File names are ascending numbers of at least eight digits. A file that is no longer needed is renamed and
// overwritten, so that the file system does not have to grow a file at each sync. A sync of few records writes whole
// sectors, on Linux with O_DIRECT where the file system offers it. If all before them is on disk, it may be one durable
// write through a kv.Queue. Close adds a sector of zeros to the last file. Integers are little endian.
//
//	header (32 bytes):
//	  "QRDJRNL1"  number of the file (8)  number of its first record (8)  0 (4)  CRC32C of all before (4)
//	then records, each at a multiple of 8 bytes:
//	  length of the payload (4)  CRC32C (4)  number (8)  durable (8)  payload  0 up to a multiple of 8
//	then any bytes. The trailer stands at the next multiple of 4096, until a later write replaces it:
//	  "QRDJTAIL"  number of the last record (8)  durable (8)  CRC32C (4) of all before, with the initial value of a record
//
// The CRC of a record covers everything from its number to the end of the payload. Its initial value is the CRC of the
// file number (8 bytes), XOR Config.Secret. So neither the earlier content of a reused file nor data of a client is
// mistaken for a record. durable is the number of the last durable record at the time of writing. A file ends at its
// first invalid record. So the releases up to format 3 of the cluster ignore trailers, and their files have none.
package journal
