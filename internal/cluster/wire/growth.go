package wire

import (
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/codec"
)

// Growth is the part of a status from which other nodes decide about splits and families, and explain that.
type Growth struct {
	// DiskUsed is the used part of the node's disk in percent, rounded up; 0 if it is unknown.
	DiskUsed uint8
	// Need and Veto are the growth.Decision that keeps Tablet whole, which the node leads. Need is 0 if there is no such tablet.
	Need, Veto uint8
	Tablet     uint32
	// Families lists the prefixes whose keys the clients of this node, or of another one, use together.
	Families []Family
	// Pipelined is growth.Pipelines.Rate. It is encoded with the fields of format 8.
	Pipelined uint64
}

// Family is a family.Proposal.
type Family struct {
	Prefix    string
	Rate, All uint64
	Tied      bool
}

func (g *Growth) append(b []byte) []byte {
	b = binary.AppendUvarint(append(b, g.DiskUsed, g.Need, g.Veto), uint64(g.Tablet))
	b = binary.AppendUvarint(b, uint64(len(g.Families)))
	for _, f := range g.Families {
		b = binary.AppendUvarint(codec.AppendBlob(b, []byte(f.Prefix)), f.Rate)
		if b = append(binary.AppendUvarint(b, f.All), 0); f.Tied {
			b[len(b)-1] = 1
		}
	}
	return b
}

func decodeGrowth(r *codec.Reader) (g Growth) {
	g = Growth{DiskUsed: r.Byte(), Need: r.Byte(), Veto: r.Byte(), Tablet: r.Uvarint32()}
	for range r.Count(4) {
		g.Families = append(g.Families, Family{Prefix: string(r.Blob()), Rate: r.Uvarint(), All: r.Uvarint(), Tied: r.Byte() != 0})
	}
	return g
}
