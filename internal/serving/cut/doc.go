// Package cut finds one moment of all tablets for a backup, and keeps the snapshots of that moment while they are copied.
//
// # The protocol
//
// The leader of tablet 0 makes the cut. It sends three requests to the leader of each tablet, and waits for all answers to one before it
// sends the next:
//
//  1. Probe is a linearizable read. So a tablet without a majority fails the backup before any other one is held.
//  2. Hold makes the leader propose the entry Cut, and nothing after it. Reads go on. The leader answers when it has applied the entry.
//     Every replica that applies it opens a snapshot of exactly this state.
//  3. Confirm is a linearizable read, which tells whether Cut is still the last entry that may change data. It ends the hold.
//
// Each tablet had applied its Cut before the first Confirm was sent, and nothing else when its Confirm arrived. So all these states
// existed together, at a moment after the backup began. Their slots must be those that the maker knows, in one layout.
//
// A Cut has no effect in a tablet with a prepared batch of transactions; it is proposed again after Finish. A batch is prepared in all
// its tablets before any one finishes it, so at that moment each batch is in all its tablets or in none. The coordinator pauses between
// two batches from Hold to Confirm.
//
// Safety depends on these rules and the confirmation. The hold and the pause only make success likely, and end by themselves. If a tablet
// does not confirm, the cut is repeated, up to maxAttempts times.
//
// A reader of the history gets its first cursor from the same protocol, as the backup 0, which has no snapshots.
//
// # The copy
//
// Any node reads pages of a snapshot at any replica. A snapshot does not depend on its replica, so it survives splits and moves. It
// holds memtables and disk space, so one backup runs at a time. It is closed when the tablet is copied, when the backup ends or is
// silent for a minute, and when the disk is almost full.
//
// # Formats
//
// A request is the read _cut with one argument: the step (1 byte), the backup, the attempt, and the index to confirm (uvarint each).
// The reply to Hold is the index (8 bytes, big endian); that to Confirm has the layout's number and the tablet as JSON, or is empty.
//
// The package is pure. One goroutine uses a Node.
package cut
