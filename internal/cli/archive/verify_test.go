package archive

import (
	"bytes"
	"errors"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/redis/parts"
)

// The restore of a moment begins with the latest backup before it. So Verify must fail for the damage of any backup, and for a change that
// fits only an earlier one.
func TestVerifyBeginsWithEachBackup(t *testing.T) {
	a := newAged(t)
	a.pass(3, "RPUSH k x")
	a.keys["k"] = fakeKey{value: "no list"}
	middle := a.backUp()
	refused := a.pass(3, "RPUSH k x")
	delete(a.keys, "k")
	a.pass(3, "DEL k")
	a.backUp()
	a.pass(3)
	a.expect(at(refused), "0:n=6")
	if _, err := a.archive().Verify(t.Context(), true, quiet); err == nil || !strings.Contains(err.Error(), `key "k"`) {
		t.Errorf("a restore omits a key, and the error is %v", err)
	}

	chunk := path.Join(middle.Name, "000000.chunk")
	a.Store(chunk, bytes.Repeat([]byte("?"), int(middle.Size())))
	a.refuses(at(refused), chunk)
	for _, replay := range []bool{true, false} {
		if _, err := a.archive().Verify(t.Context(), replay, quiet); err == nil || !strings.Contains(err.Error(), chunk) {
			t.Errorf("with replay %t, the error is %v", replay, err)
		}
	}
}

// Verify reads each file, and few of them twice. The backups after a gap are not read again for the changes before it.
func TestVerifyReadsEverythingOnce(t *testing.T) {
	a := newAged(t)
	for round := range 4 {
		a.pass(50)
		if b := a.backUp(); round == 1 {
			a.w.begin(b.Cursor, nil)
		}
	}
	a.pass(50)
	for _, replay := range []bool{true, false} {
		a.TakeRequests()
		_, err := a.archive().Verify(t.Context(), replay, quiet)
		must(t, err)
		files, chunks, requests := map[string]bool{}, 0, a.TakeRequests()
		for _, r := range requests {
			if strings.HasSuffix(r.Name, ".changes") {
				files[r.Name] = true
			} else if strings.HasSuffix(r.Name, ".chunk") {
				chunks++
			}
		}
		if len(files) != 250 || chunks != 4 || len(requests) > 250+80 {
			t.Errorf("with replay %t, %d requests have read %d files and %d chunks", replay, len(requests), len(files), chunks)
		}
	}
}

// Checksums do not tell whether a cluster takes the content of a backup.
func TestRehearseFindsWhatARestoreRefuses(t *testing.T) {
	key := func(kind parts.Type, number int, last bool, text string) parts.Item {
		var b parts.Builder
		b.Begin(kind, uint64(number), 0)
		b.Text([]byte(text))
		item, _, err := parts.Cut(parts.Key{Name: []byte("k"), Part: b.End(last)}.AppendItem(nil))
		must(t, err)
		return item
	}
	long := strings.Repeat("x", rehearsalBytes/4)
	for _, c := range []struct {
		items   []parts.Item
		problem string
	}{
		{[]parts.Item{key(parts.JSON, 0, true, "{}"), {Kind: parts.ScriptItem, Body: []byte("return 1")}}, ""},
		{[]parts.Item{key(parts.JSON, 0, true, "{")}, `"QUORD.STORE" "k"`},
		{[]parts.Item{{Kind: parts.ScriptItem, Body: []byte("return (")}}, "compiling script"},
		{[]parts.Item{{Kind: parts.LibraryItem, Body: []byte("nonsense")}}, "library"},
		{[]parts.Item{
			key(parts.List, 0, false, long), key(parts.List, 1, false, long), key(parts.List, 2, false, long), key(parts.List, 3, false, long),
			key(parts.List, 4, true, "the same store has the earlier parts"), key(parts.List, 0, true, "the next store"),
		}, ""},
	} {
		b, err := backup.NewDraft(newAged(t).backUp(), time.Now(), false)
		must(t, err)
		for _, item := range c.items {
			must(t, b.Add(t.Context(), item))
		}
		must(t, b.Finish(t.Context()))
		_, err = Rehearse(t.Context(), b.Backup, quiet)
		if (err == nil) != (c.problem == "") || err != nil && !strings.Contains(err.Error(), c.problem) {
			t.Errorf("the error is %v, want %q", err, c.problem)
		}
		_, err = b.Verify(t.Context(), quiet)
		must(t, errors.Join(err, b.Remove()))
	}
}
