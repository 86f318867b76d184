package server

import (
	"context"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// A client of SYNC that stops reading holds up no command, and the next transfer only for a minute.
func TestAStalledSyncEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		files := make(chan fakeRDB, 2)
		prepare := func(context.Context, func() net.Conn, int64) (RDB, error) {
			file := fakeRDB{closed: make(chan struct{})}
			files <- file
			return file, nil
		}
		s, began := newPipedServer(t, Config{RDB: prepare}, newFakeNode(t, 1)), time.Now()
		stalled, next := s.patient(), s.patient()
		for _, c := range []*client{stalled, next} {
			c.want(`"OK"`, "SET", "k", "v")
			c.want(`"OK"`, "REPLCONF", "rdb-only", "1")
			c.send([]byte("SYNC\r\n"))
			synctest.Wait()
		}
		if waited := time.Since(began); waited > 0 {
			t.Errorf("the commands have waited for %v", waited)
		}
		got, err := io.ReadAll(next.conn)
		if waited := time.Since(began); err != nil || !strings.HasSuffix(string(got), "\n$5\r\nwhole") || waited.Truncate(syncTimeout) != syncTimeout {
			t.Errorf("after %v, the next client has got %q: %v", waited, got, err)
		}
		<-(<-files).closed
		if got, err := io.ReadAll(stalled.conn); err != nil || len(got) > 0 {
			t.Errorf("the stalled client gets %q: %v", got, err)
		}
	})
}
