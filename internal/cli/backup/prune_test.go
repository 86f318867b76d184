package backup

import (
	"io"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/quorddb/quord/internal/cli/bucket"
	"github.com/quorddb/quord/internal/cli/bucket/mocks3"
)

// A supervisor repeats a backup whose --keep has failed. That must not cost another good backup each time.
func TestAFailedDeletionCostsNoFurtherBackup(t *testing.T) {
	server := mocks3.Start(t)
	dest, err := bucket.Open(mocks3.Place, server.Variable)
	must(t, err)
	second := 0
	backUp := func(fails bool, want int) {
		t.Helper()
		second++
		b := newBackup(dest, second, ownCluster)
		must(t, writeFiles(b, nil, listPart("k", 0, true, "v")))
		_, unpruned := b.Prune(t.Context(), 2, io.Discard)
		if left, err := Whole(t.Context(), dest, nil, io.Discard); err != nil || (unpruned != nil) != fails || len(left) != want {
			t.Fatalf("after backup %d, %d are left, want %d: %v, %v", second, len(left), want, unpruned, err)
		}
	}
	backUp(false, 1)
	backUp(false, 2)
	backUp(false, 2)
	server.Refuse(func(r mocks3.Request) string {
		if r.Method == "DELETE" && strings.HasSuffix(r.Name, ".chunk") {
			return "AccessDenied"
		}
		return ""
	})
	backUp(true, 2)
	backUp(true, 3)
	backUp(true, 4)
	server.Refuse(nil)
	backUp(false, 2)
}

// A gateway before the storage may answer any request with 404. That must not cost a backup, or let a reader take an older one.
func TestA404OfAGatewayCostsNoBackup(t *testing.T) {
	const backups, keep = 4, 3
	latest := newBackup(nil, backups, ownCluster).Name
	for name, work := range map[string]func(dest bucket.Bucket) (*Backup, error){
		"Open":   func(dest bucket.Bucket) (*Backup, error) { return Open(t.Context(), dest, nil, io.Discard) },
		"Choose": func(dest bucket.Bucket) (*Backup, error) { return Choose(t.Context(), dest, nil, io.Discard) },
		"Prune": func(dest bucket.Bucket) (*Backup, error) {
			b := newBackup(dest, backups, ownCluster)
			_, err := b.Prune(t.Context(), keep, io.Discard)
			return b, err
		},
	} {
		// The gateway fails from each request on in turn: once, twice, or to the end.
		for _, failures := range []int{1, 2, 1000} {
			for first, reached := 0, true; reached; first++ {
				server := mocks3.Start(t)
				dest, err := bucket.Open(mocks3.Place, server.Variable)
				must(t, err)
				for second := 1; second <= backups; second++ {
					must(t, writeFiles(newBackup(dest, second, ownCluster), nil, listPart("k", 0, true, "v")))
				}
				var seen atomic.Int64
				server.Misroute(func(mocks3.Request) bool { n := int(seen.Add(1)) - 1; return n >= first && n < first+failures })
				if b, err := work(dest); err == nil && b.Name != latest {
					t.Errorf("%s takes %s after %d failures from request %d on", name, b.Name, failures, first)
				}
				server.Misroute(nil)
				reached = int(seen.Load()) > first
				left, err := Whole(t.Context(), dest, nil, io.Discard)
				for i := 0; i < len(left) && err == nil; i++ {
					_, err = left[i].Verify(t.Context(), quiet)
				}
				if err != nil || len(left) < keep || left[keep-1].Name != newBackup(nil, backups-keep+1, ownCluster).Name {
					t.Errorf("%s leaves %s\nafter %d failures from request %d on: %v", name, list(left), failures, first, err)
				}
			}
		}
	}
}
