package redisfile

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/search/catalog"
)

// Each index of a file is copied as it was in the end, or named. No key is lost over it, and no deleted document returns.
func TestIndexesOfFiles(t *testing.T) {
	w := rdb.BeginModule(nil, "ft_index0", 24)
	w.Unsigned(1)
	w.Unsigned(1)
	w.Text([]byte("old\x00"))
	w.Unsigned(83)
	w.Unsigned(1)
	w.Text([]byte("title\x00"))
	payload := w.End()
	snapshot := preamble("redis-ver", "8.2.0", "\xf7"+string(payload[1:len(payload)-10]))
	const create, created = "_FT._CREATEIFNX a PREFIX 1 d: SCHEMA t TAG; ", "[FT.CREATE a PREFIX 1 d: SCHEMA t TAG]"
	for _, c := range []struct{ base, commands, want string }{ // want has the definitions, the omitted indexes, and the keys
		{snapshot, "", "[] [old] []"},
		{snapshot, create + "SET a 1; FT._ALTERIFNX old SCHEMA ADD n NUMERIC", "[" + created + "] [old] [a]"},
		{snapshot, "FT._DROPINDEXIFX old _FORCEKEEPDOCS", "[] [] []"},
		{snapshot, create + "FLUSHALL", "[] [] []"},
		{snapshot, create + "FT._ALIASADDIFNX live a; FT.ALIASUPDATE live old", "[" + created + "] [old] []"},
		{snapshot, "FT._DROPINDEXIFX old DD", "run BGREWRITEAOF first"},
		{"", "FT.CREATE a FILTER @n==1 SCHEMA n NUMERIC; HSET one n 1; HSET two n 2; FT.DROPINDEX a DD", "[] [] [two]"},
		{"", "FT.CREATE a PREFIX 1 d: SCHEMA n NUMERIC; HSET d:1 n 1; HSET d:2 other x; HSET d:unfit n many; FT.DROP a", "[] [] [d:unfit]"},
		{"", `FT.CREATE a ON JSON SCHEMA $.n NUMERIC; JSON.SET {t}1 $ {"n":1}; JSON.SET unfit $ {"n":"x"}; HSET h n 1; FT.DROPINDEX a DD`, "[] [] [h unfit]"},
		{"", create + create + "SELECT 1; FLUSHDB", "[" + created + "] [] []"},
		{
			"", create + "FT.ALIASADD x a; FT.ALIASADD y a; FT._ALIASDELIFX x; FT._ALTERIFNX y SCHEMA ADD n NUMERIC",
			"[" + created + " [FT.ALTER a SCHEMA ADD n NUMERIC] [FT.ALIASADD y a]] [] []",
		},
		{"", create + "FT.ALIASADD y a; FT.ALTER y SCHEMA ADD s GEOSHAPE; FT.CREATE b SCHEMA t TEXT PHONETIC dm:en", "[] [a b] []"},
		{"", create + "FT.SYNUPDATE a g car auto; FT.DICTADD words w", "[] [a] []"},
		{"", create + "SELECT 2; FT.CREATE a SCHEMA t TAG; FT.CREATE b SCHEMA t TAG; FT.DROPINDEX b", "[" + created + "] [a (database 2)] []"},
		{"", create + "HSET d:1 t x; HSET e t x; SET d:2 v; FT.DROPINDEX a DD", "[] [] [d:2 e]"},
		{"", create + "HSET d:1 t x; FT._DROPIFX a KEEPDOCS", "[] [] [d:1]"},
		{"", "FT.SUGADD hints word 1", "[] [] [hints refused]"},
	} {
		path, file := filepath.Join(t.TempDir(), "file"), c.base
		if c.commands != "" {
			file += commands(strings.Split(c.commands, "; ")...)
		}
		if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := describeIndexes(t, path); !strings.HasSuffix(got, c.want) || IsEmpty(path) {
			t.Errorf("%s: got %s, want %s", c.commands, got, c.want)
		}
	}
}

func describeIndexes(t *testing.T, path string) string {
	d, err := Open(t.Context(), path)
	if err != nil {
		return err.Error()
	}
	var keys []string
	err = d.Each(t.Context(), Visitor{Key: func(k *keycopy.Key) error {
		if keys = append(keys, k.Name); k.Refused != nil {
			keys = append(keys, "refused")
		}
		return nil
	}})
	if closed := d.Close(); err != nil || closed != nil {
		t.Fatal(err, closed)
	}
	slices.Sort(keys)
	return fmt.Sprint(catalog.Empty.Commands(d.Indexes.Defined), slices.Sorted(maps.Keys(d.Indexes.Omitted)), keys)
}
