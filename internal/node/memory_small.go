//go:build testleaves

package node

// With the build tag testleaves, a node with more than the least --memory keeps residents. So a test can have them evicted all the time.
func init() { leastForResidents = 16<<20 + 1 }
