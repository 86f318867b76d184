package rdbsave

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/target"
	"github.com/quorddb/quord/internal/redis/parts"
)

// Cut is one moment of a cluster's data.
type Cut struct {
	// At is the time of the moment.
	At time.Time

	node   *target.Quord
	cut    *target.Cut
	memory int64
}

// Open makes a cut through a node of this process. The cluster has one at a time, so Open waits for a backup that is running. The caller
// must close the result. memory bounds the bytes that Write holds beside a few pages.
func Open(ctx context.Context, connect func() net.Conn, memory int64) (*Cut, error) {
	node, err := target.Connect(ctx, client.Login{Addr: "this node", Through: connect})
	if err != nil {
		return nil, err
	}
	node.Patience = target.RetryPause // if a second connection fails too, the node is stopping
	cut, err := cutWhole(ctx, node)
	for target.WaitBehind(ctx, err) {
		cut, err = cutWhole(ctx, node)
	}
	if err != nil {
		node.Close()
		return nil, err
	}
	return &Cut{At: time.Now(), node: node, cut: cut, memory: memory}, nil
}

// cutWhole makes a cut, unless the cluster has only a part of a backup.
func cutWhole(ctx context.Context, node *target.Quord) (*target.Cut, error) {
	var status struct{ Backups admin.Backups }
	if err := node.Ask(ctx, &status, "QUORD.STATUS"); err != nil {
		return nil, err
	}
	if r := status.Backups.Restore; r.IsWhole() {
		return nil, fmt.Errorf("the file would lack keys, because the restore of %q is unfinished", r.Name)
	}
	return node.Cut(ctx)
}

// Close lets the nodes close their snapshots.
func (c *Cut) Close() {
	c.cut.End(context.Background())
	c.node.Close()
}

// position is a place among the items of a tablet. A copy of it returns the same items again.
type position struct {
	read  func(parts.Cursor) ([]byte, parts.Cursor, error)
	items []byte       // the rest of the present page
	page  parts.Cursor // of the next page
}

// next returns the next item. At the end of the tablet, its kind is 0.
func (p *position) next() (item parts.Item, err error) {
	for len(p.items) == 0 {
		if p.page.Section == parts.End {
			return item, nil
		}
		p.items, p.page, err = p.read(p.page)
		if err != nil {
			return item, err
		}
	}
	item, p.items, err = parts.Cut(p.items)
	return item, err
}
