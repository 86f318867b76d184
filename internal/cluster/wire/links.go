package wire

import (
	"encoding/binary"
	"time"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/ident"
)

// Link is a node's measurement of its connection to another node. The fields are those of links.Link.
type Link struct {
	Node      ident.NodeID
	RoundTrip time.Duration // in whole microseconds, at most an hour
	Rate      uint32        // in kB a second
}

func appendLinks(b []byte, list []Link) []byte {
	b = binary.AppendUvarint(b, uint64(len(list)))
	for _, l := range list {
		b = binary.AppendUvarint(append(b, l.Node[:]...), uint64(l.RoundTrip.Microseconds()))
		b = binary.AppendUvarint(b, uint64(l.Rate))
	}
	return b
}

func decodeLinks(r *codec.Reader) (list []Link) {
	for range r.Count(ident.Size + 2) {
		list = append(list, Link{Node: decodeNode(r), RoundTrip: time.Duration(r.Uvarint32()) * time.Microsecond, Rate: r.Uvarint32()})
	}
	return list
}
