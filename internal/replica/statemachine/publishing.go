package statemachine

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/zeebo/xxh3"
)

// Publishing is the part of a write that concerns its messages. It is empty before format 6.
type Publishing struct {
	// Receivers has the replies to PUBLISH in scripts.
	Receivers Receivers
	// Counted tells which channels the leader has counted. It is zero without format.CountedMessages.
	Counted command.Counted
	// Messages are those of the batch that a Commit decides, for the next coordinator. Package notices encodes them.
	Messages []byte
}

// Receivers holds the numbers of receivers that the leader has counted, by ReceiversKey. Channels without receivers are left out.
type Receivers map[uint64]uint32

// ChannelHash returns the hash that stands for a channel or a shard channel. It is part of the log format.
func ChannelHash(channel []byte, shard bool) uint64 {
	return xxh3.HashSeed(channel, uint64(one(shard)))
}

// ReceiversKey returns the key of a channel in the Receivers of an entry. An entry that tells what it has counted inverts the ChannelHash
// of a shard channel, because the shard channel "ch1" has the same one as the channel "ch0".
func ReceiversKey(channel []byte, shard bool, counted command.Counted) uint64 {
	if shard && counted != command.AllCounted {
		return ^ChannelHash(channel, shard)
	}
	return ChannelHash(channel, shard)
}

// Receivers implements command.Audience.
func (v *writeView) Receivers(channel []byte, shard bool) int64 {
	return int64(v.m.receivers[ReceiversKey(channel, shard, v.m.counted)])
}

// Counted implements command.Audience.
func (v *writeView) Counted() command.Counted { return v.m.counted }

// Receivers implements command.Audience.
func (v *draftView) Receivers(channel []byte, shard bool) int64 {
	if count := v.draft.cfg.Receivers; count != nil {
		return count(channel, shard)
	}
	return 0
}

// headCounted is the first byte of an entry with a Publishing.Counted. That byte and the rest of the entry follow. No kind has this number.
const headCounted = 0x1c

// headPublishing is the first byte of an entry with Receivers or Messages. The rest of the entry follows them. No kind has this number.
const headPublishing = 0x1e

func (p *Publishing) empty() bool { return len(p.Receivers) == 0 && len(p.Messages) == 0 }

func (p *Publishing) append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(p.Receivers)))
	for _, hash := range slices.Sorted(maps.Keys(p.Receivers)) {
		dst = binary.AppendUvarint(binary.BigEndian.AppendUint64(dst, hash), uint64(p.Receivers[hash]))
	}
	return codec.AppendBlob(dst, p.Messages)
}

func decodePublishing(r *codec.Reader) (p Publishing) {
	if n := r.Count(9); n > 0 {
		p.Receivers = make(Receivers, n)
		for range n {
			hash := r.Uint64()
			p.Receivers[hash] = r.Uvarint32()
		}
	}
	if messages := r.Blob(); len(messages) > 0 {
		p.Messages = messages
	}
	if p.empty() {
		r.Fail()
	}
	return p
}

// ReadPrograms calls read with a view of the tablet's scripts and libraries. Damage ends that call; the next command that needs them reports it.
func (d *Data) ReadPrograms(r *ReadContext, read func(eval.View)) {
	v := &readView{view: view{data: d, now: r.Time}, r: r}
	defer func() {
		if v.err != nil {
			_ = recover() // of the panic in fail
		}
	}()
	read(v)
}
