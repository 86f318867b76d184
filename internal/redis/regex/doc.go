// Package regex parses and matches the regular expressions of JSON paths.
//
// An expression selects the values that a write changes, and its size counts towards the limits of that write. So its validity, its size
// and its matches are part of the format. They are those of package regexp in Go 1.26, with the characters of Unicode 15.
// Package regexp itself cannot be used: its tables of Unicode change with Go, and they shape its trees as well as its matches.
// Only the step from a tree to its states is left to package regexp/syntax, and reads no table.
//
// [Parse] builds a [Tree]. A caller checks its size before [Tree.Compile], which may be slow. A [Program] tells whether a text has a match,
// in a time that is proportional to its states times the length of the text.
//
// The package is pure.
package regex
