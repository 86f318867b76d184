package statemachine

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/script"
	"github.com/quorddb/quord/internal/storage/kv"
)

// prefixScript begins the stored keys of scripts: 'p' slot (2 bytes) digest (20 bytes). The value is the scriptClass
// (1 byte), then the text, sealed.
const prefixScript = 'p'

// scriptClass tells how a script has come to the tablet.
type scriptClass byte

const (
	scriptUsedOnce scriptClass = iota
	scriptKept                 // loaded or used again, before format.LoadedScripts
	scriptLoaded
	scriptUsedAgain
)

func (c scriptClass) mayBeLoaded() bool { return c == scriptKept || c == scriptLoaded }

// A tablet keeps at most this much in each sixteenth of its slots. Beyond it, a new script replaces others at random. From
// format.LoadedScripts on, loaded scripts have their own room, and twice as much, because digests do not spread evenly. All replicas
// must replace the same scripts, so these values are part of the log format.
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
	if v.m.dry != nil { // its Allowance bounds the work of all scripts together
		return
	}
	v.m.Long.noteScript(name, work, v.now)
	v.besidesWork = max(v.besidesWork-work, v.written-v.work-work) // only the changes of a script outlast it
}

// NoteScript implements command.View. Reads on many goroutines do not share a record.
func (v *readView) NoteScript(string, int) {}

// Script implements command.View.
func (v *writeView) Script(d script.Digest) (text []byte, kept bool) {
	text, class := v.scriptOf(d)
	return text, class != scriptUsedOnce
}

// scriptOf returns a stored script. Its text is nil if the tablet does not know it.
func (v *writeView) scriptOf(d script.Digest) (text []byte, class scriptClass) {
	k := v.data.scriptKey(d)
	b := v.m.Tx.Get(k)
	if b == nil {
		return nil, scriptUsedOnce
	}
	if !v.verified.has(d, b) {
		if _, err := kv.Unseal(k, b); err != nil {
			v.m.Tx.fail(err)
			return nil, scriptUsedOnce
		}
		v.verified[d[0]%byte(len(v.verified))] = b
	}
	return b[1 : len(b)-sealSize], scriptClass(b[0])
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
}

// StoreScript implements command.View.
func (v *writeView) StoreScript(d script.Digest, text []byte, keep bool) {
	class := scriptUsedOnce
	if !v.Format().Has(format.LoadedScripts) {
		if keep {
			class = scriptKept
		}
	} else if _, kept := v.Script(d); kept { // it was loaded while the coordinator evaluated it
		return
	} else if keep {
		class = scriptUsedAgain
	}
	v.storeScript(d, text, class)
}

// LoadScript implements command.Loader.
func (v *writeView) LoadScript(d script.Digest, text []byte) {
	if _, class := v.scriptOf(d); class != scriptLoaded {
		v.storeScript(d, text, scriptLoaded)
	}
}

// storeScript stores a script. If its group is full, it first removes others that share their room with it.
func (v *writeView) storeScript(d script.Digest, text []byte, class scriptClass) {
	k, apart := v.data.scriptKey(d), v.Format().Has(format.LoadedScripts)
	maxScripts, maxSize, expendable := maxGroupScripts, maxGroupTextSize, scriptUsedOnce
	if class == scriptLoaded {
		maxScripts, maxSize, expendable = 2*maxScripts, 2*maxSize, scriptKept
	}
	var others []storedScript
	first, size := 0, len(text) // others[:first] are expendable
	from, to := v.data.scriptGroup(k)
	err := v.m.Tx.Scan(from, to, func(key, value []byte) bool {
		other := scriptClass(value[0])
		if bytes.Equal(key, k) || apart && other.mayBeLoaded() != class.mayBeLoaded() {
			return true
		}
		others = append(others, storedScript{bytes.Clone(key), len(value)})
		if last := len(others) - 1; other == expendable {
			others[first], others[last] = others[last], others[first]
			first++
		}
		size += len(value)
		return true
	})
	if err != nil {
		v.m.Tx.fail(err)
		return
	}
	for len(others) > 0 && (len(others) >= maxScripts || size > maxSize) {
		among := len(others)
		if first > 0 {
			among = first
			first--
		}
		i := int(v.Random() % uint64(among))
		v.m.Tx.Delete(others[i].key)
		size -= others[i].size
		others = append(others[:i], others[i+1:]...)
	}
	value := append(make([]byte, 0, 1+len(text)), byte(class))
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
	return b[1:], scriptClass(b[0]) != scriptUsedOnce
}

// StoreScript implements command.View. Like Put, it panics.
func (v *readView) StoreScript(script.Digest, []byte, bool) {
	panic("statemachine: a read command stores a script")
}

// ClearScripts implements command.View. Like Put, it panics.
func (v *readView) ClearScripts() { panic("statemachine: a read command removes scripts") }
