package backup

import (
	"hash/maphash"
	"sync"
)

// checked remembers the files whose checksums were right. A restore reads each chunk twice, and a processor without SHA instructions
// would spend most of its time on the second checksum. A faster hash shows that the file is still the same.
type checked struct {
	mu     sync.Mutex
	hashes map[string]uint64 // by the checksum; guarded by mu
}

var checkedSeed = maphash.MakeSeed()

func newChecked() *checked { return &checked{hashes: map[string]uint64{}} }

// has reports whether a file has a checksum. A nil c remembers nothing.
func (c *checked) has(file []byte, sum string) bool {
	if c == nil {
		return checksum(file) == sum
	}
	hash := maphash.Bytes(checkedSeed, file)
	c.mu.Lock()
	known, seen := c.hashes[sum]
	c.mu.Unlock()
	if seen {
		return hash == known
	}
	if checksum(file) != sum {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.hashes[sum] = hash
	return true
}
