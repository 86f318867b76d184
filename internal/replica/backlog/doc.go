// Package backlog keeps the recent changes of one tablet, for the feed (package feed).
//
// While history is on, a log entry that changes keys also writes one record with their commands (package recorder). The records are part
// of the tablet's state, so replay after a crash, snapshots, repairs and the checksums of the replicas cover them. They count for no limit
// of a command, of maxmemory or of a split.
//
// # Invariants
//
//   - Records follow from the log alone. An entry switches history on or off, and entries trim it.
//   - A reader at an index gets every later record of its history, or learns that it cannot.
//   - A batch across tablets has a record in each tablet that has prepared it. One of them, the carrier, has all its commands.
//   - The records before a split stay with the lower half. The upper half begins with none, at the index of the split.
//   - Readers keep nothing from being trimmed.
//
// # Formats
//
// Keys in the store, integers in big endian. The values are sealed, and their numbers are uvarints:
//
//	'f' first slot (2 bytes) 0 (12)                the id of the history, the index after which no record is missing
//	'f' first slot (2) log index (8) piece (4)     a piece of a record
//
// A piece has its Kind (1 byte, plus 128 unless it is the last one), the size of all earlier records of the tablet, the tablet's time, the
// version of its layout, the number of Tablets and each of them, for a batch its term and serial number, and then whole commands.
// If 64 is added to the Kind, the time Prepared precedes the commands.
//
// The fields of Settings, State, Share, Query and Page are encoded in the order of their declaration.
//
// The package is pure.
package backlog
