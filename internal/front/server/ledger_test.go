package server

import (
	"context"
	"errors"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/ledger"
)

var errNoLedgers = errors.New("the fake node has no ledgers")

func (n *fakeNode) AddLedger(_ context.Context, l slot.Ledger) (slot.Ledger, error) {
	return l, errNoLedgers
}

func (n *fakeNode) Trust(context.Context) (*ledger.Trust, error) { return nil, errNoLedgers }

func (n *fakeNode) SignReceipt(context.Context, []byte, *ledger.Receipt) error { return errNoLedgers }
