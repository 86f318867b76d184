package parts

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/record"
)

// Kind is the kind of an item. The numbers are in files.
type Kind uint8

// The kinds of items.
const (
	KeyItem Kind = iota + 1
	ScriptItem
	LibraryItem
	TimeItem
	KeyspaceItem
	UsersItem
	LeafItem
	IndexesItem
	endOfKinds
)

var (
	// ErrDamaged is wrapped by the errors about bytes that no version of Quord writes.
	ErrDamaged = errors.New("damaged")
	// ErrUnknown is wrapped by the errors about content that a later version has written.
	ErrUnknown = errors.New("a newer version of Quord is needed")
)

// Item is one piece of the content.
type Item struct {
	Kind Kind
	Body []byte
}

// Append appends the encoded item.
func (i Item) Append(dst []byte) []byte { return codec.AppendBlob(append(dst, byte(i.Kind)), i.Body) }

// Cut decodes the first item in b, and returns the bytes after it.
func Cut(b []byte) (item Item, rest []byte, err error) {
	r := codec.NewReader(b)
	item = Item{Kind(r.Byte()), r.Blob()}
	switch {
	case r.Failed() || item.Kind == 0:
		return Item{}, nil, fmt.Errorf("an item is %w", ErrDamaged)
	case item.Kind >= endOfKinds:
		return Item{}, nil, fmt.Errorf("an item has the kind %d: %w", item.Kind, ErrUnknown)
	}
	return item, r.Rest(), nil
}

// Key is the body of a KeyItem.
type Key struct {
	Database   uint8
	Name, Part []byte
}

// AppendItem appends the encoded item of the key.
func (k Key) AppendItem(dst []byte) []byte {
	var space [1 + binary.MaxVarintLen64]byte
	head := binary.AppendUvarint(append(space[:0], k.Database), uint64(len(k.Name)))
	dst = binary.AppendUvarint(append(dst, byte(KeyItem)), uint64(len(head)+len(k.Name)+len(k.Part)))
	return append(append(append(dst, head...), k.Name...), k.Part...)
}

// Key decodes the body of a KeyItem, but not its part.
func (i Item) Key() (Key, error) {
	r := codec.NewReader(i.Body)
	k := Key{Database: r.Byte(), Name: r.Blob(), Part: r.Rest()}
	if r.Failed() || k.Database >= record.Databases {
		return Key{}, fmt.Errorf("the name of a key is %w", ErrDamaged)
	}
	return k, nil
}

// Time returns the TimeItem with a time in milliseconds since 1970.
func Time(millis int64) Item { return Item{TimeItem, binary.AppendUvarint(nil, uint64(millis))} }

// Time decodes the body of a TimeItem.
func (i Item) Time() (millis int64, err error) {
	r := codec.NewReader(i.Body)
	millis = decodeTime(&r)
	if !r.Done() {
		return 0, fmt.Errorf("a time is %w", ErrDamaged)
	}
	return millis, nil
}

// Indexes returns the IndexesItem with some commands.
func Indexes(commands [][]string) Item {
	var body []byte
	for _, words := range commands {
		body = binary.AppendUvarint(body, uint64(len(words)))
		for _, word := range words {
			body = codec.AppendBlob(body, []byte(word))
		}
	}
	return Item{IndexesItem, body}
}

// Indexes decodes the body of an IndexesItem. Each command has a name.
func (i Item) Indexes() (commands [][]string, err error) {
	for r := codec.NewReader(i.Body); len(r.Rest()) > 0; {
		words := make([]string, r.Count(1))
		for j := range words {
			words[j] = string(r.Blob())
		}
		if r.Failed() || len(words) == 0 {
			return nil, fmt.Errorf("the definitions of the indexes are %w", ErrDamaged)
		}
		commands = append(commands, words)
	}
	return commands, nil
}

func decodeTime(r *codec.Reader) int64 {
	millis := int64(r.Uvarint())
	if millis < 0 {
		r.Fail()
	}
	return millis
}
