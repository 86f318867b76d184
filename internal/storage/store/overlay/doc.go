// Package overlay holds the changes of state that lie above Pebble: those that the store's journal has, and no checkpoint has written yet.
// It does no I/O, and never reads Pebble.
//
// A Write puts its short pairs and deletions into a leaves.Table (residents.go), if their keys are of a kind that may be resident. The pairs
// of residence.Kept stay there after their checkpoint, until the store evicts them. The store sheds all others at once. A long series of
// short pairs with ascending keys may become a run (runs.go). All other changes go to the newest memtable (memtable.go). A reader looks
// among the residents first, and then in the memtables, newest first.
//
// # Invariants
//
//   - Residents lie above the memtables. Any other change of a resident key goes to the memtable first, and then removes the key from the
//     table. So a resident is newer than all that lies beneath it. The key is new for the memtable only if its version was fresh.
//   - The deletion of a key in the newest memtable goes to that memtable, and frees the value.
//   - A Capture has a changed resident like any other change. The store then gives the key to its filter, and takes the old value from its
//     cache. So an eviction has no further steps.
//   - Only the newest memtable changes. A change stays until Release of its Capture, unless a later one replaces it.
//   - A deletion stays too, except that of a key which nothing beneath has (kv.Op.New) and no View needs. GetAt then reports earlier
//     versions as stale.
//   - No reader sees a value that the same Write replaces. If Get has seen that a range has removed one key, it sees no other key of the range.
//   - A View shows one Write until it is closed. A reader gets the value of a recipe (kv.Op.Make), never the recipe.
//
// # Concurrency
//
// There is one writer: the caller serialises Apply, View, Capture, Release, Rotate, LastChange and SetMinRun. Any number of goroutines may read,
// also through Views and Captures. Each shard of a memtable has a lock, under which no other lock is taken.
package overlay
