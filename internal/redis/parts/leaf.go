package parts

import (
	"fmt"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/slot"
)

// Leaf is the body of a LeafItem. Without a Leaf it stands for the ledger itself.
type Leaf struct {
	Ledger      slot.Ledger
	Leaf, Value []byte
}

// Item returns the item of the leaf.
func (l Leaf) Item() Item {
	body := codec.AppendBlob(l.Ledger.ID[:len(l.Ledger.ID):len(l.Ledger.ID)], []byte(l.Ledger.Prefix))
	return Item{LeafItem, append(codec.AppendBlob(body, l.Leaf), l.Value...)}
}

// Leaf decodes the body of a LeafItem, but not its leaf.
func (i Item) Leaf() (l Leaf, err error) {
	r := codec.NewReader(i.Body)
	r.Fill(l.Ledger.ID[:])
	l.Ledger.Prefix, l.Leaf, l.Value = string(r.Blob()), r.Blob(), r.Rest()
	if r.Failed() || l.Ledger.Prefix == "" {
		return Leaf{}, fmt.Errorf("a leaf of a ledger is %w", ErrDamaged)
	}
	return l, nil
}
