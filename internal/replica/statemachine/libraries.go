package statemachine

import (
	"encoding/binary"

	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/storage/kv"
)

// prefixLibrary begins the stored keys of the libraries of functions: 'l' first slot of the tablet (2 bytes), and
// the value of command.View.Libraries. A split copies them.
const prefixLibrary = 'l'

func libraryPrefix(first uint16) []byte {
	return binary.BigEndian.AppendUint16([]byte{prefixLibrary}, first)
}

// copyLibraries copies the libraries for the upper part of a tablet that is being split.
func (a *Applier) copyLibraries(from, to uint16) {
	lower, upper := kv.PrefixRange(libraryPrefix(from))
	var copies []kv.Op
	err := a.tx.Scan(lower, upper, func(key, sealed []byte) bool {
		value, err := kv.Unseal(key, sealed)
		if err != nil {
			a.tx.fail(err)
			return false
		}
		stored := append(libraryPrefix(to), key[len(lower):]...)
		copies = append(copies, kv.Op{Key: stored, Value: kv.Seal(stored, value)})
		return true
	})
	if err != nil {
		a.tx.fail(err)
	}
	for _, op := range copies {
		a.tx.Set(op.Key, op.Value)
	}
}

// Libraries implements command.View.
func (v *writeView) Libraries() collection.Elements {
	v.useLibraries()
	l := newElements(txState{v.m.Tx}, &v.view, libraryPrefix(v.data.first))
	l.tx, l.written = v.m.Tx, &v.written
	return l
}

// Libraries implements command.View.
func (v *readView) Libraries() collection.Elements {
	v.useLibraries()
	return newElements(readState{v.r.State, v}, &v.view, libraryPrefix(v.data.first))
}
