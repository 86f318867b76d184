package collection

import "bytes"

// This file holds the behaviour of format 1 that later formats have changed. It must stay exactly as it is.

// endOfMostInFormat1 returns how many bytes of a long bound SortedSet.setMost keeps. It drops all bytes at the end that are no UTF-8.
// If that leaves none, the command fails with an internal error.
func endOfMostInFormat1(b []byte) int { return len(bytes.TrimRight(b[:maxLimit], "\xff")) }
