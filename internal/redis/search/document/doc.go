// Package document reads the hashes and JSON documents of an index from the store. A Reader turns one into a shard.Document, and a Loader
// returns the values that a search shows, sorts by or compares.
//
// # Indexed values
//
// A field of a hash has one value. A NUMERIC one must be a number, a GEO one a longitude and a latitude with a comma or a space between
// them, and a VECTOR one a blob of the field's size with finite numbers.
//
// A JSON path may match one value, one array of values, or several values. TEXT and GEO take strings, TAG takes strings and booleans, and
// NUMERIC takes numbers. A null is like no value. VECTOR takes arrays of numbers that the field's type can hold.
//
// With any other value the whole document fails to be indexed, as in Redis. It also fails if its values exceed the Reader's limit, or its
// paths take too much work. A field with NOINDEX is not read, unless a shard keeps it for sorting.
//
// The package is pure. A Reader and a Loader each belong to one goroutine at a time.
package document
