package backup

import (
	"context"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/ledger"
	"github.com/quorddb/quord/internal/redis/parts"
)

// A restore never overwrites a ledger. It appends the leaves that the cluster lacks, and fails at the first one that differs.

// backedLedger is a ledger in a backup.
type backedLedger struct {
	slot.Ledger
	leaves int64
}

// addLeaf checks that the leaves of a ledger follow each other.
func (c *Content) addLeaf(item parts.Item) error {
	l, err := item.Leaf()
	if err != nil {
		return err
	}
	if len(l.Leaf) == 0 {
		c.ledgers = append(c.ledgers, backedLedger{Ledger: l.Ledger})
		return nil
	}
	leaf, err := ledger.DecodeLeaf(l.Leaf)
	i := slices.IndexFunc(c.ledgers, func(b backedLedger) bool { return b.Ledger == l.Ledger }) // in a Draft, ledgers take turns
	if err != nil || i < 0 || c.ledgers[i].leaves != leaf.Number {
		return fmt.Errorf("the ledger %q: a leaf is missing or damaged", l.Ledger.Prefix)
	}
	c.ledgers[i].leaves++
	if n := max(len(l.Value), len(l.Leaf)); n > c.maxValue {
		c.maxValue, c.largest = n, fmt.Sprintf("the ledger %q", l.Ledger.Prefix)
	}
	return nil
}

// checkLedgers returns an error if the cluster has another ledger with the prefix of one in the backup.
func (r *restoring) checkLedgers(ctx context.Context, c *Content) error {
	if len(c.ledgers) == 0 {
		return nil
	}
	var present admin.Ledgers
	if err := r.cluster.Ask(ctx, &present, "QUORD.LEDGER", "LIST"); err != nil {
		return err
	}
	for _, l := range c.ledgers {
		for _, p := range present.Ledgers {
			if p.Prefix == l.Prefix && p.ID != l.ID.String() {
				return fmt.Errorf("the cluster has another ledger with the prefix %q, and a restore never overwrites one", l.Prefix)
			}
		}
	}
	return nil
}

// addLedgers adds the ledgers without their leaves.
func (r *restoring) addLedgers(ctx context.Context, c *Content) error {
	for _, l := range c.ledgers {
		if err := r.changeLayout(ctx, "QUORD.LEDGER", "ADD", l.Prefix, l.ID.String()); err != nil {
			return fmt.Errorf("the ledger %q cannot be added: %w\nno key was written", l.Prefix, err)
		}
	}
	return nil
}

// addLeaf adds the command for a leaf. The leaves of a ledger have their own pipelines, because the coordinator takes none.
func (s *storer) addLeaf(ctx context.Context, item parts.Item, w write) error {
	l, err := item.Leaf()
	other := len(s.batch) > 0 && (!s.batch[0].leaf || s.batch[0].command[1] != l.Ledger.Prefix)
	if err == nil && (other || s.bytes >= batchBytes || len(s.batch) >= batchCommands) {
		err = s.flush(ctx)
	}
	if err == nil && len(l.Leaf) > 0 {
		w.command, w.leaf = []any{"QUORD.LEAF", l.Ledger.Prefix, l.Leaf, l.Value}, true
		s.batch, s.bytes = append(s.batch, w), s.bytes+len(item.Body)
	}
	return err
}
