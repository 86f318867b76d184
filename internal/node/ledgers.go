package node

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/front/operator"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/ledger"
)

// AddLedger implements server.Backend.
func (b *backend) AddLedger(ctx context.Context, l slot.Ledger) (slot.Ledger, error) {
	r, err := b.awaitLayout(ctx, 0)
	if err != nil {
		return l, err
	}
	layout := r.Layout()
	if old := layout.LedgerOf([]byte(l.Prefix)); old != nil {
		if old.Prefix != l.Prefix || old.ID != l.ID && l.ID != (slot.LedgerID{}) {
			return l, fmt.Errorf("the keys of %s belong to the ledger %q with the id %s", l.Keyspace(), old.Prefix, old.ID)
		}
		return *old, nil
	}
	if r.Role().IsStandby() { // a ledger stays for good, and would refuse the source's keys with its prefix
		return l, operator.Refusal(command.ErrReadOnly)
	}
	if l.ID == (slot.LedgerID{}) {
		rand.Read(l.ID[:]) //nolint:errcheck // never fails
	}
	kept := slot.With(layout.AllKept(), l.Keyspace(), true)
	if err := slot.CheckLedgers(append(slices.Clone(layout.AllLedgers()), l), kept); err != nil {
		return l, err
	}
	if w := layout.WritableWithin(l.Keyspace()); w != nil {
		return l, slot.LedgerConflict(w.Keyspace, l.Prefix)
	}
	change := operator.KeyspaceChange{Together: true, Ledger: &l}
	change.Keyspace = l.Keyspace()
	_, err = b.changeLayout(ctx, change, layout.Number(), kept)
	return l, err
}

// Trust implements server.Backend.
func (b *backend) Trust(ctx context.Context) (*ledger.Trust, error) {
	return ask(ctx, b.node.worker, func(c *core.Core, done func(*ledger.Trust, error)) {
		r := c.Membership().Registry()
		t := &ledger.Trust{Ledgers: map[slot.LedgerID]string{}, Nodes: map[ident.NodeID]bool{}}
		for _, l := range r.Layout().AllLedgers() {
			t.Ledgers[l.ID] = l.Prefix
		}
		for _, m := range r.Members() {
			t.Nodes[m.ID] = true
		}
		t.Signatures = min(r.Settings().Replicas, len(t.Nodes))/2 + 1
		for _, m := range r.RemovedMembers() {
			t.Nodes[m.ID] = true
		}
		done(t, nil)
	})
}

// collectAgain is the pause before replicas that have not applied a root yet are asked again.
const collectAgain = 10 * time.Millisecond

// SignReceipt implements server.Backend.
func (b *backend) SignReceipt(ctx context.Context, key []byte, r *ledger.Receipt) error {
	trust, err := b.Trust(ctx)
	if err != nil {
		return err
	}
	q := wire.RootRequest{Size: uint64(r.Size), Signed: ledger.SignedRoot(r.Ledger, r.Size, r.Root), Key: slices.Clone(key)}
	signers := map[ident.NodeID]bool{}
	for round := 0; ; round++ {
		answers, err := ask(ctx, b.node.worker, func(c *core.Core, done func([]wire.RootSignature, error)) {
			core.CollectSignatures(c, q, round > 2, func(list []wire.RootSignature) { done(list, nil) })
		})
		for _, a := range answers {
			s := ledger.Signature{Key: a.Key, Signature: a.Signature}
			if node, ok := r.Signer(s); ok && !signers[node] {
				signers[node], r.Signatures = true, append(r.Signatures, s)
			}
		}
		if len(signers) >= trust.Signatures {
			return nil
		}
		if err != nil {
			return fmt.Errorf("%d replicas have signed the receipt, and %d have to: %w", len(signers), trust.Signatures, err)
		}
		time.Sleep(collectAgain << min(round, 4))
	}
}
