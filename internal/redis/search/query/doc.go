// Package query parses the queries of FT.SEARCH and FT.AGGREGATE into trees. A tree is resolved against one index: its parameters are
// replaced, its words are folded and stemmed, and its fields have the right types. So its evaluation cannot fail.
//
// doc/queries.md has the grammar and its dialects. That page and doc/search.md list the departures from Redis.
//
// The package is pure. A tree depends on the stemmers and on Unicode's tables, so each node parses the text for itself. Goroutines may
// share a Query after the last filter is added.
package query
