// Package codec contains the parts that the binary formats on the wire and on disk share: the decoding of numbers and
// byte strings, and the checksum CRC32C.
//
// Numbers are unsigned varints (encoding/binary) or have a fixed size, big endian. The formats themselves, and the
// errors about them, belong to the packages that use them.
package codec
