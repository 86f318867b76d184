// Package hint defines the writes that a node takes without a leader, for keys of an always-writable keyspace, and the rules by which a
// tablet merges them later. The idea is Dynamo's hinted handoff.
//
//   - A Hint is one such write. KindOf tells which commands can be hints.
//   - A Stream names a sequence of hints that one node, their origin, has taken and numbered.
//   - A Merge is the write that brings hints of a stream into a tablet. The tablet keeps a mark for each stream: the highest number
//     that it has merged. It skips hints up to the mark, so any holder of the stream may send a Merge, any number of times.
//   - A Preview is the read that shows the origin's waiting hints on top of a replica's data.
//   - A record.Stamp is the time of the latest write of some kind to a key or a field. Kind.Yields names those that supersede an earlier
//     hint.
//   - A Rejection is a hint that a tablet could not apply. The tablet keeps it for the operator.
//
// Merge and Preview travel as requests with one internal command. Package statemachine evaluates them.
//
// # Formats
//
// Numbers are uvarint unless a size is given. A blob is a length and as many bytes.
//
//	stream   origin (16 bytes)  boot (8)  serial (8)
//	hint     number  time  unless the role is 0: the byte 0x80 and the role  command
//	command  database (1 byte)  number of arguments  each argument (blob)
//	run      stream  number of hints  the hints
//
//	_merge, its argument     first slot  end of the slots  run
//	_merge, its reply        array of integers: mark, tablet time, Stop
//	_preview, its argument   number of runs  the runs  RESP3 (1 byte)  command
//	_preview, its reply      array: an array with the mark of each run's stream, and the reply to the command
//
//	rejection                  serial  time of the rejection  reason (blob)  stream  hint
//	_rejected, its argument    the serial after which the page begins, in decimal digits
//	_rejected, its reply       a bulk string with rejections; it is empty after the last one
//	_droprejected              the last serial to remove, in decimal digits; the reply is the number of removed rejections
//
// The package is pure.
package hint
