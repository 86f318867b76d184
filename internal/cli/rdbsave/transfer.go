package rdbsave

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net"

	"github.com/quorddb/quord/internal/front/server"
	"github.com/quorddb/quord/internal/redis/rdb"
)

// transfer is a file for a client. It is stored nowhere.
type transfer struct {
	*Cut
	dialect rdb.Dialect
	size    counter
	// mark makes each file begin differently. redis-cli overwrites an earlier file in place, and after a broken transfer the checksum of
	// that one must fail.
	mark string
}

// Prepare is a server.PrepareRDB. It reads all keys, so a key that the file cannot hold is reported before the first byte.
func Prepare(ctx context.Context, connect func() net.Conn, memory int64) (server.RDB, error) {
	return PrepareMarked(ctx, connect, memory, rand.Text())
}

// PrepareMarked is like Prepare for a file with some mark, which no other file may have.
func PrepareMarked(ctx context.Context, connect func() net.Conn, memory int64, mark string) (server.RDB, error) {
	cut, err := Open(ctx, connect, memory)
	if err != nil {
		return nil, err
	}
	t := &transfer{Cut: cut, mark: mark}
	summary, err := cut.Write(ctx, &t.size, t.mark, rdb.OfRedis)
	if err != nil {
		cut.Close()
		return nil, err
	}
	t.dialect = summary.Dialect
	return t, nil
}

func (t *transfer) Size() int64 { return int64(t.size) }

func (t *transfer) Send(ctx context.Context, to io.Writer) error {
	var sent counter
	_, err := t.write(ctx, io.MultiWriter(to, &sent), t.mark, t.dialect)
	if err == nil && sent != t.size {
		return fmt.Errorf("the file has %d bytes instead of %d", sent, t.size)
	}
	return err
}

// counter is an Output that keeps only its length.
type counter int64

func (c *counter) Write(b []byte) (int, error) {
	*c += counter(len(b))
	return len(b), nil
}

func (c *counter) Reset() error {
	*c = 0
	return nil
}
