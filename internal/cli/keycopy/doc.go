// Package keycopy copies keys between Redis servers and files.
//
// A Reader reads the keys of a server, and a Writer stores them in one. A Differ copies from one server to another, and writes only
// the differences. Copied remembers which keys were copied, so that a Differ can delete those that are gone. All use ordinary
// commands of Redis, so each side can be Quord, Redis or a relative. With Changes, a Differ reads only the changed elements of large keys.
//
// A file has one JSON object per line, as doc/export-format.md describes.
//
// A large collection or a long bitmap is copied in parts, so neither side holds all of it in memory. Only the consumer groups and the
// producers of a stream are held as a whole. No command sets the idle times of consumers or the statistics of producers, so those of a
// large stream begin anew. Where it loses messages of idempotent producers, Key.LostMessages or Writer.LostMessages tells.
//
// A key is copied without the properties that Quord lacks, such as the expiries of a set's members. Properties tells which.
//
// A key that cannot be copied does not end a copy: one of an unknown module, or one that exceeds a limit of the target. Writer.Refused is called
// for it, and the target does not have it afterwards. All other errors end the copy.
//
// Storing a key replaces its earlier value at once, also if it has several parts. So an import that was interrupted can be repeated, from the first line of any key.
//
// The package is pure: it sends commands with the caller's function.
package keycopy
