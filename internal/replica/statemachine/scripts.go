package statemachine

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/script"
	"github.com/quorddb/quord/internal/storage/kv"
)

// prefixScript begins the stored keys of scripts: 'p' slot (2 bytes) digest (20 bytes). The value is 1 if the tablet keeps
// the script and 0 otherwise (1 byte), then the text, sealed.
const prefixScript = 'p'

// A tablet keeps at most this much in each sixteenth of its slots. Beyond it, a new script replaces others at random. All
// replicas must replace the same ones, so these values are part of the log format.
const (
	scriptGroups     = 16
	maxGroupScripts  = 64
	maxGroupTextSize = 2 << 20
)

// scriptKey returns the stored key of a script. The tablet with the slot of its digest has every script of the cluster.
// Other tablets that use it keep it in one of their slots.
func (d *Data) scriptKey(digest script.Digest) []byte {
	s := slot.Of(digest[:])
	if s < d.first || s > d.last {
		s = d.first + s%(d.last-d.first+1)
	}
	key := append(make([]byte, 0, 3+len(digest)), prefixScript)
	return append(binary.BigEndian.AppendUint16(key, s), digest[:]...)
}

// scriptRange returns the key range of the scripts in some slots.
func scriptRange(first, last uint16) (from, to []byte) {
	from = binary.BigEndian.AppendUint16([]byte{prefixScript}, first)
	_, to = kv.PrefixRange(binary.BigEndian.AppendUint16([]byte{prefixScript}, last))
	return from, to
}

// scriptGroup returns the key range of the scripts that a new one with this key may replace.
func (d *Data) scriptGroup(key []byte) (from, to []byte) {
	size := max((d.last-d.first+1)/scriptGroups, 1)
	first := d.first + (binary.BigEndian.Uint16(key[1:])-d.first)/size*size
	return scriptRange(first, first+size-1)
}

// NoteScript implements command.View.
func (v *writeView) NoteScript(name string, work int) {
	v.m.Long.noteScript(name, work, v.now)
	v.besidesWork = max(v.besidesWork-work, v.written-v.work-work) // only the changes of a script outlast it
}

// NoteScript implements command.View. Reads on many goroutines do not share a record.
func (v *readView) NoteScript(string, int) {}

// Script implements command.View.
func (v *writeView) Script(d script.Digest) (text []byte, kept bool) {
	k := v.data.scriptKey(d)
	b := v.m.Tx.Get(k)
	if b == nil {
		return nil, false
	}
	if !v.verified.has(d, b) {
		if _, err := kv.Unseal(k, b); err != nil {
			v.m.Tx.fail(err)
			return nil, false
		}
		v.verified[d[0]%byte(len(v.verified))] = b
	}
	return b[1 : len(b)-sealSize], b[0] == 1
}

// verifiedScripts holds stored scripts whose checksums were right, by their digests. A script may be longer than all that it writes.
type verifiedScripts [4][]byte

// has reports whether it has this very memory, which never changes.
func (s *verifiedScripts) has(d script.Digest, sealed []byte) bool {
	known := s[d[0]%byte(len(s))]
	return len(known) > 0 && len(known) == len(sealed) && &known[0] == &sealed[0]
}

// storedScript is a script that a new one may replace.
type storedScript struct {
	key  []byte
	size int
	kept bool
}

// StoreScript implements command.View.
func (v *writeView) StoreScript(d script.Digest, text []byte, keep bool) {
	k := v.data.scriptKey(d)
	var others []storedScript
	once, size := 0, len(text) // others[:once] were used only once
	from, to := v.data.scriptGroup(k)
	err := v.m.Tx.Scan(from, to, func(key, value []byte) bool {
		if bytes.Equal(key, k) {
			return true
		}
		others = append(others, storedScript{bytes.Clone(key), len(value), value[0] == 1})
		if last := len(others) - 1; !others[last].kept {
			others[once], others[last] = others[last], others[once]
			once++
		}
		size += len(value)
		return true
	})
	if err != nil {
		v.m.Tx.fail(err)
		return
	}
	for len(others) > 0 && (len(others) >= maxGroupScripts || size > maxGroupTextSize) {
		among := len(others)
		if once > 0 {
			among = once
			once--
		}
		i := int(v.Random() % uint64(among))
		v.m.Tx.Delete(others[i].key)
		size -= others[i].size
		others = append(others[:i], others[i+1:]...)
	}
	value := append(make([]byte, 0, 1+len(text)), 0)
	if keep {
		value[0] = 1
	}
	v.m.Tx.Set(k, kv.Seal(k, append(value, text...)))
	v.written += len(text)
}

// ClearScripts implements command.View.
func (v *writeView) ClearScripts() { v.m.Tx.DeleteRange(scriptRange(v.data.first, v.data.last)) }

// Script implements command.View.
func (v *readView) Script(d script.Digest) (text []byte, kept bool) {
	k := v.data.scriptKey(d)
	b, err := v.r.State.Get(k)
	if err == nil {
		b, err = kv.Unseal(k, b)
	}
	if err != nil {
		if !errors.Is(err, kv.ErrNotFound) {
			v.fail(err)
		}
		return nil, false
	}
	return b[1:], b[0] == 1
}

// StoreScript implements command.View. Like Put, it panics.
func (v *readView) StoreScript(script.Digest, []byte, bool) {
	panic("statemachine: a read command stores a script")
}

// ClearScripts implements command.View. Like Put, it panics.
func (v *readView) ClearScripts() { panic("statemachine: a read command removes scripts") }
