package wire

import (
	"encoding/binary"
	"time"

	"github.com/quorddb/quord/internal/base/codec"
)

// Disk is the part of a status that describes the node's disk. A number is 0 if it is unknown.
type Disk struct {
	// Size and Free are in bytes. Stored is the size of the store's files, and Data that of the keys and values in all its replicas.
	Size, Free, Stored, Data uint64
	// Declines is true while the node declines the copy of a tablet for lack of room.
	Declines bool
	// Sync is the usual time of the latest syncs, in whole microseconds and at most an hour.
	Sync time.Duration
}

func (d *Disk) append(b []byte) []byte {
	for _, n := range [...]uint64{d.Size, d.Free, d.Stored, d.Data, uint64(d.Sync.Microseconds())} {
		b = binary.AppendUvarint(b, n)
	}
	if d.Declines {
		return append(b, 1)
	}
	return append(b, 0)
}

func decodeDisk(r *codec.Reader) Disk {
	return Disk{
		Size: r.Uvarint(), Free: r.Uvarint(), Stored: r.Uvarint(), Data: r.Uvarint(),
		Sync: time.Duration(r.Uvarint32()) * time.Microsecond, Declines: r.Byte() != 0,
	}
}
