package tablet

import (
	"encoding/binary"
	"fmt"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
)

// head is the metadata in a tablet's replicated state: the applied position, the descriptor, and the part of the state
// machine that is kept in memory. It is written in the same kv.Write as the data of the applied entries, so the two
// never disagree.
type head struct {
	applied    kv.Position
	descriptor Descriptor
	state      statemachine.State
}

// headSlack is how many bytes a head may grow in a turn without a reallocation.
const headSlack = 64

var errHead = fmt.Errorf("%w: the head of a tablet", kv.ErrCorrupt)

// Prefixes of the store's keys for a tablet (packages record and statemachine define those of its state).
const (
	prefixHead    = 'm' // 'm' tablet (4 bytes): head
	prefixRetired = 't' // 't' tablet (4): the highest replica id that was removed from this node (8)
	prefixStaging = 'S' // 'S' tablet (4) key: a staged key of an incoming snapshot; without key: its head
)

func headKey(tablet uint32) []byte { return binary.BigEndian.AppendUint32([]byte{prefixHead}, tablet) }

func retiredKey(tablet uint32) []byte {
	return binary.BigEndian.AppendUint32([]byte{prefixRetired}, tablet)
}

// append appends the encoded head: applied index and term (uvarint), descriptor, state (see statemachine.State), the
// state's partition if it has one, CRC32C of all preceding bytes (4 bytes).
func (h *head) append(dst []byte) []byte {
	start := len(dst)
	dst = binary.AppendUvarint(dst, h.applied.Index)
	dst = binary.AppendUvarint(dst, h.applied.Term)
	dst = h.descriptor.Append(dst)
	dst = h.state.Append(dst)
	if h.state.Partitioned() {
		dst = h.state.AppendPartition(dst)
	}
	return binary.BigEndian.AppendUint32(dst, codec.Checksum(dst[start:]))
}

func decodeHead(b []byte) (*head, error) {
	body, ok := codec.CutChecksum(nil, b)
	if !ok || len(body) == 0 {
		return nil, errHead
	}
	r := codec.NewReader(body)
	h := &head{applied: kv.Position{Index: r.Uvarint(), Term: r.Uvarint()}}
	var err error
	h.descriptor, err = decodeDescriptor(&r)
	if err != nil {
		return nil, err
	}
	h.state.Decode(&r)
	if len(r.Rest()) > 0 {
		h.state.DecodePartition(&r)
	}
	if err := h.state.Format().Check(); err != nil {
		return nil, err
	}
	if !r.Done() {
		return nil, errHead
	}
	return h, nil
}

// Bootstrap returns the Write that creates a tablet with a single replica on node. It must be written only once per
// tablet. slots are empty for the system group.
func Bootstrap(tablet uint32, slots slot.Range, node ident.NodeID, time int64, f format.Number) *kv.Write {
	state := statemachine.NewState(slots, time)
	state.RaiseFormat(f)
	first := Restart{Tablet: tablet, Slots: slots, Node: node, Replica: 1, Epoch: 1, Term: 1}
	return first.create(1, &state)
}
