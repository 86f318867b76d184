// Package jsontext checks JSON (RFC 8259), brings it into one canonical form, and reads that form without decoding it.
//
// The canonical text of a value is what JSON.GET of Redis prints for it. Documents are stored in this form, so a read copies bytes.
// Parse takes any input. All other functions take canonical text, and do not check it again.
//
// # Canonical text
//
//   - It has no white space, and at most MaxSize bytes. Arrays and objects are nested at most MaxDepth deep.
//   - The members of an object keep their order, and have different names. A repeated name keeps its first place and its last value.
//   - A string is UTF-8. Only the quotation mark, the backslash and the control characters are escaped, each in its shortest way.
//     So two strings are equal if their texts are.
//   - A number without a fraction and an exponent stays an integer if 64 bits hold it, with or without a sign. Any other number is
//     a float64, in the fewest digits that identify it. It has a point or an exponent: 1.0, 0.00001, 1e-6, 1e16.
//
// The form is part of the format of a cluster. It is the same on every processor, because the conversions of numbers are exact.
//
// The package is pure. It never modifies a text, and its results may alias their input.
package jsontext
