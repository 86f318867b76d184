// Package text turns the values of TEXT and TAG fields into the words and tags that an index holds. Documents and queries both go through
// it, so a query's word matches a document's if their bytes are equal.
//
// A text is split at ASCII punctuation other than _, at spaces and at control characters. A backslash makes the next byte part of the
// word. All other characters belong to words, also Unicode's punctuation and bytes that are not UTF-8. Words are in lower case. Stop words
// are dropped and take no position, so the phrase "war of worlds" also finds "war of the worlds".
//
// Departs from Redis: Redis deletes control characters other than the tab, which joins the words before and after a line break.
//
// A word or tag of more than MaxWord bytes is shortened to its beginning, a digest of all of it, and its end. So different ones remain
// different, and only a search for a part of its middle misses it.
//
// Results depend on Go's Unicode tables and on the stemmers, which change between versions. They must never be stored, be sent to another
// node to be matched there, or be used in the evaluation of the log.
//
// The package is pure. A Splitter and a Stemmer each belong to one goroutine at a time.
package text
