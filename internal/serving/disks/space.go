package disks

import "github.com/quorddb/quord/internal/cluster/wire"

const (
	// A disk gives up replicas from fullPercent on, and takes them up to roomPercent. The gap allows for growth and for wrong estimates.
	fullPercent, roomPercent = 80, 70
	// ampleBytes is the free space, beyond twice the node's store, with which a disk is not full however much other programs have used.
	ampleBytes = 8 << 30
	// maxOverhead bounds the estimate of the space for a byte of data. In a small store, most space belongs to the journal.
	maxOverhead = 3
)

// IsFull reports whether a disk should give up replicas.
func IsFull(d wire.Disk) bool {
	return d.Size > 0 && d.Free <= d.Size*(100-fullPercent)/100 && d.Free < 2*d.Stored+ampleBytes
}

// Room returns the bytes that a disk may take from full ones. It is 0 or less if it takes no replica.
func Room(d wire.Disk) int64 {
	if d.Size == 0 || d.Declines {
		return 0
	}
	return int64(d.Free) - int64(d.Size*(100-roomPercent)/100)
}

// Scale estimates the space of a replica from the stores of all nodes, with their compression, logs and garbage.
type Scale struct{ stored, data uint64 }

// Add takes the disk of a node.
func (s *Scale) Add(d wire.Disk) {
	if d.Data > 0 {
		s.stored, s.data = s.stored+d.Stored, s.data+d.Data
	}
}

// takes returns about the space of a replica with so many bytes of keys and values.
func (s Scale) takes(bytes int64) int64 {
	if s.stored == 0 {
		return bytes
	}
	return int64(float64(bytes) * min(float64(s.stored)/float64(s.data), maxOverhead))
}

// Needs returns the room for a new replica with so many bytes. It expects no compression, because this tablet may differ from the others.
func (s Scale) Needs(bytes int64) int64 { return max(s.takes(bytes), bytes) }
