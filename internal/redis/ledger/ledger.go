package ledger

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/collection"
)

// Ledger is a stored ledger, while a command uses it. Like other collections it relies on its elements: if one cannot be read, they end the
// evaluation, or make its result invalid.
type Ledger struct {
	slot.Ledger
	Elements collection.Elements
}

// The first bytes of the elements' keys.
const (
	sizeKey   = 's'
	hashKey   = 'h'
	leafKey   = 'l'
	valueKey  = 'v'
	latestKey = 'k'
	writerKey = 'w'
)

// The refusals of a version. Their texts are a part of replies, and so of the log format.
var (
	ErrWriter    = errors.New("the writer is not allowed to write to this ledger")
	ErrSignature = errors.New("the signature is not that of the writer for this ledger, key, value and previous version")
	ErrPrevious  = errors.New("the key has another previous version")
)

func numbered(kind byte, n int64) []byte { return appendNumber([]byte{kind}, n) }

func (l *Ledger) number(key []byte) (n int64, ok bool) {
	b, _ := l.Elements.Get(key)
	if len(b) != 8 {
		return 0, false
	}
	return int64(binary.BigEndian.Uint64(b)), true
}

// Size returns the number of leaves.
func (l *Ledger) Size() int64 {
	n, _ := l.number([]byte{sizeKey})
	return n
}

// Leaf returns a leaf, or nil if there is none with this number.
func (l *Ledger) Leaf(n int64) *Leaf {
	b, _ := l.Elements.Get(numbered(leafKey, n))
	leaf, _ := DecodeLeaf(b) // nil after an error
	return leaf
}

// Value returns the value of a version.
func (l *Ledger) Value(n int64) []byte {
	value, _ := l.Elements.Get(numbered(valueKey, n))
	return value
}

// Latest returns the number of a key's latest version, or 0 if it has none.
func (l *Ledger) Latest(key []byte) int64 {
	n, _ := l.number(append([]byte{latestKey}, key...))
	return n
}

// ReadHashes implements tlog.HashReader.
func (l *Ledger) ReadHashes(indexes []int64) ([]Hash, error) {
	hashes := make([]Hash, len(indexes))
	for i, index := range indexes {
		b, _ := l.Elements.Get(numbered(hashKey, index))
		if copy(hashes[i][:], b) != len(hashes[i]) {
			return nil, fmt.Errorf("the hash %d of the ledger is missing", index)
		}
	}
	return hashes, nil
}

// Append appends a version at a time, and returns its number. The caller sets Writer, Previous, Signature and Key. If the key's latest
// version is this very one, Append returns its number, so a writer that has lost the reply can send it again.
func (l *Ledger) Append(v Leaf, value []byte, now int64) (int64, error) {
	v.Kind, v.Ledger, v.Value, v.Before = Version, l.ID, sha256.Sum256(value), l.Latest(v.Key)
	var previous Hash
	if latest := l.Leaf(v.Before); v.Before > 0 && latest != nil {
		if latest.Writer == v.Writer && latest.Signature == v.Signature && latest.Previous == v.Previous && latest.Value == v.Value {
			return v.Before, nil
		}
		previous = latest.Hash()
	}
	var allowed bool
	v.AllowedBy, allowed = l.number(append([]byte{writerKey}, v.Writer[:]...))
	switch {
	case !allowed:
		return 0, ErrWriter
	case !v.SignatureHolds():
		return 0, ErrSignature
	case v.Previous != previous:
		return 0, ErrPrevious
	}
	if err := l.add(&v, now); err != nil {
		return 0, err
	}
	l.Elements.Put(numbered(valueKey, v.Number), value)
	l.Elements.Put(append([]byte{latestKey}, v.Key...), appendNumber(nil, v.Number))
	return v.Number, nil
}

// SetWriter allows or revokes a writer at a time, and reports whether that is a change. Only a change adds a leaf.
func (l *Ledger) SetWriter(w Writer, kind Kind, now int64) (changed bool, err error) {
	key := append([]byte{writerKey}, w[:]...)
	if _, allowed := l.number(key); allowed == (kind == Allow) {
		return false, nil
	}
	leaf := Leaf{Kind: kind, Ledger: l.ID, Writer: w}
	if err := l.add(&leaf, now); err != nil {
		return false, err
	}
	if kind == Allow {
		l.Elements.Put(key, appendNumber(nil, leaf.Number))
	} else {
		l.Elements.Delete(key)
	}
	return true, nil
}

// Writers calls fn for the allowed writers, until it returns false.
func (l *Ledger) Writers(fn func(Writer) bool) {
	l.Elements.Scan([]byte{writerKey}, []byte{writerKey + 1}, func(key, _ []byte) bool { return fn(Writer(key[1:])) })
}

// add gives a leaf its number and its time, and adds it to the tree.
func (l *Ledger) add(leaf *Leaf, now int64) error {
	leaf.Number, leaf.Time = l.Size(), now
	encoded := leaf.Encode()
	hashes, err := tlog.StoredHashes(leaf.Number, encoded, l)
	if err != nil {
		return err
	}
	first := tlog.StoredHashIndex(0, leaf.Number)
	for i, h := range hashes {
		l.Elements.Put(numbered(hashKey, first+int64(i)), h[:])
	}
	l.Elements.Put(numbered(leafKey, leaf.Number), encoded)
	l.Elements.Put([]byte{sizeKey}, appendNumber(nil, leaf.Number+1))
	return nil
}

// ErrOtherLeaf is returned by Load for a leaf that does not continue the ledger.
var ErrOtherLeaf = errors.New("the ledger has another history than the leaf")

// Load appends a leaf from a backup, with all the checks of a new one. It accepts a leaf that the ledger has already. After an error, the
// caller undoes all changes.
func (l *Ledger) Load(encoded, value []byte) error {
	leaf, err := DecodeLeaf(encoded)
	switch {
	case err != nil || leaf.Number != l.Size():
	case leaf.Kind != Version:
		_, err = l.SetWriter(leaf.Writer, leaf.Kind, leaf.Time)
	case bytes.HasPrefix(leaf.Key, []byte(l.Prefix)):
		_, err = l.Append(*leaf, value, leaf.Time)
	}
	if err != nil {
		return err
	}
	if stored := l.Leaf(leaf.Number); stored == nil || !bytes.Equal(stored.Encode(), encoded) {
		return ErrOtherLeaf
	}
	return nil
}

// Root returns the root of the tree of the first leaves.
func (l *Ledger) Root(size int64) (Hash, error) {
	if size < 1 || size > l.Size() {
		return Hash{}, fmt.Errorf("the ledger has no %d leaves", size)
	}
	return tlog.TreeHash(size, l)
}

// Prove returns the receipt for a version, without signatures. If since is not 0, it also proves that the tree continues that of so many leaves.
func (l *Ledger) Prove(version *Leaf, since int64) (*Receipt, error) {
	r := &Receipt{Format: receiptFormat, Ledger: l.ID, Size: l.Size()}
	allow := l.Leaf(version.AllowedBy)
	if allow == nil {
		return nil, ErrLeaf
	}
	if since < 0 || since > r.Size {
		return nil, fmt.Errorf("the ledger has %d leaves, and the older receipt is for %d: leaves were lost", r.Size, since)
	}
	var errs [4]error
	r.Version.Leaf, r.Writer.Leaf = version.Encode(), allow.Encode()
	r.Root, errs[0] = l.Root(r.Size)
	r.Version.Path, errs[1] = tlog.ProveRecord(r.Size, version.Number, l)
	r.Writer.Path, errs[2] = tlog.ProveRecord(r.Size, allow.Number, l)
	if since > 0 {
		r.Since = &Since{Size: since}
		r.Since.Path, errs[3] = tlog.ProveTree(r.Size, since, l)
	}
	return r, errors.Join(errs[:]...)
}
