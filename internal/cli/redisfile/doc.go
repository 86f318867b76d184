// Package redisfile reads and writes the files of Redis as keys and libraries of package keycopy. Of search indexes it reads
// those that an append-only file has as commands, and names the others.
//
// Open takes an RDB file, an append-only file, or the manifest or the directory of one in several parts. Each file may be
// compressed with gzip, or by Valkey. Open reads everything once, so a damaged file is refused before any of its keys is stored.
//
// The commands of an append-only file never go to the target, where FLUSHALL or INCR would meet other data. They run in a
// server of package scratch, and its keys are the result. A Writer collects its keys in such a server, too, because Redis
// refuses an RDB file that has a key or an element twice. Keys in one part that are known to be unique go straight to the file.
//
// Memory holds a part of one collection at a time, or one transaction. Only the Writer holds a whole stream.
package redisfile
