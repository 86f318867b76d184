package store_test

import (
	"slices"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// An error that says nothing about the stored data must not stop a node. Network file systems return EINTR after any signal.
func TestHarmlessErrorsStopNothing(t *testing.T) {
	for name, c := range map[string]struct {
		kinds []errorfs.OpKind
		err   error
	}{
		"an interrupted statfs": {kinds: []errorfs.OpKind{errorfs.OpGetDiskUsage}, err: syscall.EINTR},
		"a failed statfs":       {kinds: []errorfs.OpKind{errorfs.OpGetDiskUsage}, err: syscall.EIO},
		"an interrupted sync":   {kinds: []errorfs.OpKind{errorfs.OpFileSync, errorfs.OpFileSyncData, errorfs.OpFileSyncTo}, err: syscall.EINTR},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBlobStore(t)
			var armed atomic.Bool
			var calls atomic.Int64
			b.cfg.FS = errorfs.Wrap(b.disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
				if slices.Contains(c.kinds, op.Kind) && armed.Load() && calls.Add(1)%2 == 1 {
					return c.err
				}
				return nil
			}))
			b.reopen()
			armed.Store(true)
			b.await("several errors", func() bool {
				b.fill()
				b.must(b.Err())
				return calls.Load() > 6
			})
			armed.Store(false)
			b.reopen()
			b.wantIntact()
		})
	}
}
