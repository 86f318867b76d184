package backup

import (
	"io"
	"strings"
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
