package server

import (
	"context"

	"github.com/quorddb/quord/internal/cluster/wire"
)

func (n *fakeNode) ReadBackup(context.Context, string, wire.BackupRead) (*wire.BackupPage, error) {
	return &wire.BackupPage{Problem: "the node has no snapshot of this cut"}, nil
}

func (n *fakeNode) AnnounceBackup(context.Context, wire.BackupNotice) error { return nil }

func (n *fakeNode) KeepsHistory(context.Context) bool { return false }
