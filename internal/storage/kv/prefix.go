package kv

import "bytes"

// PrefixRange returns the bounds [lower, upper) of all keys with a prefix, which must not consist of 0xff only.
func PrefixRange(prefix []byte) (lower, upper []byte) {
	upper = bytes.Clone(prefix)
	for i := len(upper) - 1; ; i-- {
		upper[i]++
		if upper[i] != 0 {
			return prefix, upper[:i+1]
		}
	}
}
