package store

import (
	"encoding/binary"
	"fmt"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/storage/kv"
)

// The first bytes of keys. Each ...End is greater than all keys of its kind.
const (
	statePrefix = 's'
	stateEnd    = 't'
	logPrefix   = 'l'
	logEnd      = 'm'
	hardPrefix  = 'h'
	hardEnd     = 'i'

	checkpointKey = 'c'
	secretKey     = 'j'
)

const (
	logKeyLen     = 13
	hardKeyLen    = 5
	entryOverhead = 13
	hardLen       = 44
	checkpointLen = 12
	secretLen     = 8
)

func putLogKey(dst []byte, group uint32, index uint64) {
	dst[0] = logPrefix
	binary.BigEndian.PutUint32(dst[1:], group)
	binary.BigEndian.PutUint64(dst[5:], index)
}

func logKey(group uint32, index uint64) []byte {
	k := make([]byte, logKeyLen)
	putLogKey(k, group, index)
	return k
}

// afterGroup returns the first possible key after all entries of group.
func afterGroup(group uint32) []byte {
	if group == ^uint32(0) {
		return []byte{logEnd}
	}
	return logKey(group+1, 0)
}

func parseLogKey(k []byte) (group uint32, index uint64, err error) {
	if len(k) != logKeyLen || k[0] != logPrefix {
		return 0, 0, fmt.Errorf("%w: %x is no key of a log entry", kv.ErrCorrupt, k)
	}
	return binary.BigEndian.Uint32(k[1:]), binary.BigEndian.Uint64(k[5:]), nil
}

func putHardKey(dst []byte, group uint32) {
	dst[0] = hardPrefix
	binary.BigEndian.PutUint32(dst[1:], group)
}

// putEntry encodes e into dst, which must have len(e.Data)+entryOverhead bytes.
func putEntry(dst, key []byte, e *kv.Entry) {
	dst[0] = e.Type
	binary.BigEndian.PutUint64(dst[1:], e.Term)
	n := 9 + copy(dst[9:], e.Data)
	binary.BigEndian.PutUint32(dst[n:], codec.KeyedChecksum(key, dst[:n]))
}

// decodeEntry decodes an entry encoded by putEntry. It copies the data.
func decodeEntry(key, value []byte) (kv.Entry, error) {
	group, index, err := parseLogKey(key)
	if err != nil {
		return kv.Entry{}, err
	}
	body, err := verify(key, value, entryOverhead)
	if err != nil {
		return kv.Entry{}, fmt.Errorf("group %d, entry %d: %w", group, index, err)
	}
	e := kv.Entry{Index: index, Type: body[0], Term: binary.BigEndian.Uint64(body[1:])}
	e.Data = append(make([]byte, 0, len(body)-9), body[9:]...)
	return e, nil
}

// putHard encodes the hard state and the start of g into dst, which must have hardLen bytes.
func putHard(dst, key []byte, g *kv.Group) {
	for i, v := range [...]uint64{g.Hard.Term, g.Hard.Vote, g.Hard.Commit, g.Start.Index, g.Start.Term} {
		binary.BigEndian.PutUint64(dst[8*i:], v)
	}
	binary.BigEndian.PutUint32(dst[hardLen-4:], codec.KeyedChecksum(key, dst[:hardLen-4]))
}

// decodeHard decodes a value encoded by putHard. It sets Last to the start of the log.
func decodeHard(key, value []byte) (kv.Group, error) {
	if len(key) != hardKeyLen || key[0] != hardPrefix {
		return kv.Group{}, fmt.Errorf("%w: %x is no key of a hard state", kv.ErrCorrupt, key)
	}
	g := kv.Group{ID: binary.BigEndian.Uint32(key[1:])}
	body, err := verify(key, value, hardLen)
	if err != nil {
		return kv.Group{}, fmt.Errorf("hard state of group %d: %w", g.ID, err)
	}
	if len(value) != hardLen {
		return kv.Group{}, fmt.Errorf("hard state of group %d: %w: %d bytes", g.ID, kv.ErrCorrupt, len(value))
	}
	for i, p := range [...]*uint64{&g.Hard.Term, &g.Hard.Vote, &g.Hard.Commit, &g.Start.Index, &g.Start.Term} {
		*p = binary.BigEndian.Uint64(body[8*i:])
	}
	g.Last = g.Start.Index
	return g, nil
}

// verify checks the length and the checksum of a value, and returns it without its checksum.
func verify(key, value []byte, least int) ([]byte, error) {
	if len(value) < least {
		return nil, fmt.Errorf("%w: %d bytes are too few", kv.ErrCorrupt, len(value))
	}
	body, ok := codec.CutChecksum(key, value)
	if !ok {
		return nil, fmt.Errorf("%w: checksum mismatch", kv.ErrCorrupt)
	}
	return body, nil
}
