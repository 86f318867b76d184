// Package keycopy copies keys between Redis servers and files.
//
// A Reader reads the keys of a server, and a Writer stores them in one. A Differ copies from one server to another, and writes only
// the differences. Copied remembers which keys were copied, so that a Differ can delete those that are gone. All use ordinary
// commands of Redis, so each side can be Quord, Redis or a relative.
//
// A file has one JSON object per line (JSON Lines):
//
//	{"key":"greeting","value":"hello","ttl":12.5,"expires_at_ms":1800000012500}
//	{"db":1,"key":"queue","type":"list","value":["first","second"]}
//	{"key":"tags","type":"set","value":["a","b"]}
//	{"key":"user:1","type":"hash","value":{"name":"Ada"},"field_expires_at_ms":{"name":1800000060000}}
//	{"key":"scores","type":"zset","value":{"ada":1.5,"bob":"inf"}}
//	{"key":"events","type":"stream","dump":"FQMQ..."}
//	{"key_base64":"/w==","value_base64":"/v8="}
//	{"library":"locks","code":"#!lua name=locks\n..."}
//	{"index":"users","definition":["PREFIX","1","user:","SCHEMA","name","TEXT"],"aliases":["people"]}
//
// expires_at_ms is a Unix time in milliseconds. ttl has the seconds that were left when the line was written. In a line
// without expires_at_ms, they count from the import. field_expires_at_ms and field_ttl are the same for the fields of a
// hash. In all four, -1 means never. A line with "library" has the code of a library of functions. One with "index" has the
// words of FT.CREATE after the name, and then those of each FT.ALTER; with "base64":true, all its strings are encoded.
//
// A number in the place of a text stands for its digits as they are written. Numbers of seconds have up to three decimals.
// Text that is not valid UTF-8 is encoded in base64, in fields with the suffix
// _base64; value_base64 has the shape of value, and all its strings are encoded, also the names of fields and members, and those
// in the expiries. A stream is a payload of DUMP, which includes its consumer groups. A large one has a value: the commands that build it,
// without the key, such as ["XADD","1-1","name","Ada"].
//
// A value of any other type is a payload of DUMP, too. A large Bloom filter has the commands BF.LOADCHUNK as its value.
//
// A large collection takes several lines. All except the first one have "more":true, and add to the elements before them. So
// neither side holds more than a part of a collection in memory. A collection that changes while it is read may miss changes, or
// have an element of a list twice. A large stream loses its pending entries that were deleted, because no command creates those.
// Where it loses messages of idempotent producers, Key.LostMessages or Writer.LostMessages tells.
//
// A key is copied without the properties that Quord lacks, such as the expiries of a set's members. Properties tells which.
//
// A key that cannot be copied does not end a copy: one of an unknown module, or one that exceeds a limit of the target. Writer.Refused is called
// for it, and the target does not have it afterwards. All other errors end the copy.
//
// Storing a key replaces its earlier value. So an import that was interrupted can be repeated, from the first line of any key.
//
// The package is pure: it sends commands with the caller's function.
package keycopy
