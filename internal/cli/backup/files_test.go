package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cli/bucket"
	"github.com/quorddb/quord/internal/redis/parts"
)

var quiet = Progress{Log: io.Discard, Show: func(string) {}}

const ownCluster = "0123456789abcdef"

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newBackup returns a backup without files, of a second of some day.
func newBackup(to bucket.Bucket, second int, cluster string) *Backup {
	at := time.Date(2026, 1, 2, 3, 4, second, 0, time.UTC)
	name := nameOf(at, cluster)
	return &Backup{bucket: to, folder: name, Manifest: &Manifest{
		Format: Format, Name: name, Cluster: cluster, Time: at, Tablets: []admin.CutTablet{{Slots: [2]int{0, slot.Count - 1}}},
	}}
}

// listPart returns the item for a part of a list with one element.
func listPart(name string, number uint64, last bool, element string) parts.Item {
	var b parts.Builder
	b.Begin(parts.List, number, 0)
	b.Text([]byte(element))
	item, _, _ := parts.Cut(parts.Key{Name: []byte(name), Part: b.End(last)}.AppendItem(nil))
	return item
}

// threeChunks is content in which a key spans two chunks.
var threeChunks = []parts.Item{
	listPart("secret name", 0, false, strings.Repeat("a", chunkSize)), listPart("secret name", 1, true, strings.Repeat("b", chunkSize)),
	listPart("other", 0, true, "c"),
}

func writeFiles(b *Backup, to Recipients, items ...parts.Item) error {
	b.Encrypted = len(to) > 0
	w := writer{backup: b, to: to, time: 1}
	for _, item := range items {
		if err := w.add(context.Background(), item); err != nil {
			return err
		}
	}
	return w.finish(context.Background())
}

func verify(place string, keys Identities) (*Content, error) {
	b, err := Open(context.Background(), bucket.Dir(place), keys, io.Discard)
	if err != nil {
		return nil, err
	}
	return b.Verify(context.Background(), quiet)
}

// A restore reads each chunk twice. Damage is found whether it comes before the first time or after it.
func TestDamageBetweenTwoReads(t *testing.T) {
	b := newBackup(bucket.Dir(t.TempDir()), 0, ownCluster)
	must(t, writeFiles(b, nil, threeChunks...))
	b.checked = newChecked()
	name := filepath.Join(b.Path(), chunkFile(2))
	file, err := os.ReadFile(name)
	must(t, err)
	for read := range 4 {
		file[len(file)/2] ^= 1
		must(t, os.WriteFile(name, file, 0o600))
		_, err := b.readChunk(t.Context(), 2)
		if damaged := read%2 == 0; damaged != (err != nil) || damaged && !strings.Contains(err.Error(), "its checksum is wrong") {
			t.Errorf("read %d: %v", read, err)
		}
	}
}

func TestDamageIsNamed(t *testing.T) {
	edit := func(file string, change func([]byte) []byte) func(string) error {
		return func(dir string) error {
			b, err := os.ReadFile(filepath.Join(dir, file))
			return errors.Join(err, os.WriteFile(filepath.Join(dir, file), change(b), 0o600))
		}
	}
	remove := func(file string) func(string) error {
		return func(dir string) error { return os.Remove(filepath.Join(dir, file)) }
	}
	for want, damage := range map[string]func(dir string) error{
		"000001.chunk: it is damaged: its checksum is wrong": edit("000001.chunk", func(b []byte) []byte { b[len(b)/2] ^= 1; return b }),
		"000002.chunk: it is damaged: it has 3 bytes":        edit("000002.chunk", func(b []byte) []byte { return b[:3] }),
		"000000.chunk: the file is missing":                  remove("000000.chunk"),
		"is an incomplete backup":                            remove(manifestFile),
		"manifest.json: it is damaged: unexpected end":       edit(manifestFile, func(b []byte) []byte { return b[:100] }),
		"manifest.json: it is damaged: its checksum": edit(manifestFile, func(b []byte) []byte {
			return []byte(strings.Replace(string(b), `"keys":2`, `"keys":3`, 1))
		}),
	} {
		dir := t.TempDir()
		b := newBackup(bucket.Dir(dir), 0, ownCluster)
		must(t, writeFiles(b, nil, threeChunks...))
		if c, err := verify(dir, nil); err != nil || c.Keys != 2 || len(b.Chunks) != 3 {
			t.Fatalf("before the damage: %d chunks, %v", len(b.Chunks), err)
		}
		must(t, damage(b.Path()))
		for _, place := range []string{dir, b.Path()} {
			if _, err := verify(place, nil); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %s", err, want)
			}
		}
	}
}

// Content that has the right checksums must still be whole, and known to this version.
func TestWrongContentIsRefused(t *testing.T) {
	for want, items := range map[string][]parts.Item{
		`key "a" in database 0: its last part is missing`: {listPart("a", 0, false, "x"), listPart("b", 0, true, "x")},
		`key "a" in database 0: a part is missing`:        {listPart("a", 0, false, "x"), listPart("a", 2, true, "x")},
		"is incomplete":                              {listPart("a", 0, false, "x")},
		"a newer version of Quord is needed":         {{Kind: 200}},
		"the definition of an index is refused":      {parts.Indexes(commandsOf("FT.CREATE a SCHEMA s GEOSHAPE"))},
		"the definitions of the indexes are damaged": {{Kind: parts.IndexesItem, Body: []byte{9}}},
	} {
		dir := t.TempDir()
		must(t, writeFiles(newBackup(bucket.Dir(dir), 0, ownCluster), nil, items...))
		if _, err := verify(dir, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	for want, change := range map[string]func(*Manifest){
		"a newer version of Quord is needed": func(m *Manifest) { m.Format++ },
		"do not have each slot once":         func(m *Manifest) { m.Tablets[0].Slots[1]-- },
	} {
		b := newBackup(bucket.Dir(t.TempDir()), 0, ownCluster)
		change(b.Manifest)
		if err := writeFiles(b, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the backup ends with %v, want %s", err, want)
		}
		manifest, err := b.encode()
		must(t, err)
		must(t, b.bucket.Put(t.Context(), path.Join(b.folder, manifestFile), manifest))
		if _, err := verify(b.Path(), nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

// With --keep, a backup whose manifest is too long for its reader would take the place of the last good one.
func TestAManifestIsWrittenOnlyIfItCanBeRead(t *testing.T) {
	b := newBackup(bucket.Dir(t.TempDir()), 0, ownCluster)
	must(t, writeFiles(b, nil))
	manifest, err := b.encode()
	must(t, err)
	for _, limit := range []int{len(manifest) - 1, len(manifest)} {
		_, unread := b.bucket.Get(t.Context(), path.Join(b.folder, manifestFile), int64(limit))
		if err := checkReadable(manifest, limit); (err == nil) != (unread == nil) {
			t.Errorf("with a limit of %d bytes, the writer gets %v, and the reader %v", limit, err, unread)
		}
	}
}

// fullDisk is a bucket that cannot store one file.
type fullDisk struct {
	bucket.Bucket
	file string
}

func (d fullDisk) Put(ctx context.Context, name string, data []byte) error {
	if path.Base(name) == d.file {
		return errors.New("no space left")
	}
	return d.Bucket.Put(ctx, name, data)
}

func TestTheManifestIsWrittenLast(t *testing.T) {
	for i := range 3 {
		b := newBackup(fullDisk{bucket.Dir(t.TempDir()), chunkFile(i)}, 0, ownCluster)
		if err := writeFiles(b, nil, threeChunks...); err == nil || !strings.Contains(err.Error(), chunkFile(i)+": no space left") {
			t.Errorf("got %v", err)
		}
		if _, err := os.Stat(filepath.Join(b.Path(), manifestFile)); err == nil {
			t.Errorf("a manifest exists, although chunk %d is not stored", i)
		}
	}
}

func TestEncryption(t *testing.T) {
	var keys Identities
	var public []string
	for range 3 {
		//lint:ignore SA1019 most users have keys of X25519
		key, err := age.GenerateX25519Identity()
		must(t, err)
		keys, public = append(keys, key), append(public, key.Recipient().String())
	}
	to, err := ParseRecipients(public[:2])
	must(t, err)
	b := newBackup(bucket.Dir(t.TempDir()), 0, ownCluster)
	must(t, writeFiles(b, to, threeChunks...))
	for _, name := range []string{chunkFile(0), chunkFile(1), manifestFile} {
		if file, err := os.ReadFile(filepath.Join(b.Path(), name)); err != nil || strings.Contains(string(file), "secret name") {
			t.Errorf("%s shows a key: %v", name, err)
		}
	}
	for want, keys := range map[int64]Identities{2: keys[1:2], 0: nil} {
		if c, err := verify(b.Path(), keys); err != nil || c.Keys != want {
			t.Errorf("with %d keys: %+v, %v", len(keys), c, err)
		}
	}
	if _, err := verify(b.Path(), keys[2:]); err == nil || !strings.Contains(err.Error(), "encrypted for another key") {
		t.Errorf("with a wrong key: %v", err)
	}
	private := fmt.Sprint(keys[0])
	_, err = ParseRecipients([]string{private})
	_, err2 := ReadIdentities(private)
	if err == nil || err2 == nil || strings.Contains(err.Error()+err2.Error(), private) {
		t.Errorf("a private key as an argument: %v; %v", err, err2)
	}
}

// Prune must not delete what it cannot replace: the backups of another cluster, those with other keys, and files of others.
func TestPruneDeletesOnlyItsOwn(t *testing.T) {
	dir := bucket.Dir(t.TempDir())
	var all []*Backup
	for second := range 8 {
		b := newBackup(dir, second, ownCluster)
		switch second {
		case 0:
			b = newBackup(dir, second, "fedcba9876543210")
		case 1:
			b.Match = `"user:*"`
		}
		must(t, writeFiles(b, nil, listPart("k", 0, true, "v")))
		all = append(all, b)
	}
	must(t, os.WriteFile(filepath.Join(all[2].Path(), "notes.txt"), nil, 0o600))
	must(t, os.Remove(filepath.Join(all[5].Path(), manifestFile)))
	must(t, os.Remove(filepath.Join(all[7].Path(), manifestFile))) // it is being written

	var log strings.Builder
	if b, err := Open(t.Context(), dir, nil, &log); err != nil || b.Name != all[6].Name || !strings.Contains(log.String(), all[7].Name+" is incomplete") {
		t.Fatalf("the latest backup: %v, %v, %q", b, err, log.String())
	}
	deleted, err := all[6].Prune(t.Context(), 2, io.Discard)
	must(t, err)
	left, err := dir.List(t.Context(), "")
	must(t, err)
	notes, err := dir.List(t.Context(), all[2].Name)
	must(t, err)
	want := []string{all[0].Name, all[1].Name, all[2].Name, all[4].Name, all[6].Name, all[7].Name}
	if deleted != 3 || !slices.Equal(left, want) || !slices.Equal(notes, []string{"notes.txt"}) {
		t.Errorf("%d are deleted, and these are left: %v, with %v; want %v", deleted, left, notes, want)
	}
}

func TestOpenWarnsOfSeveralClusters(t *testing.T) {
	dir := bucket.Dir(t.TempDir())
	var earlier *Backup
	for second, cluster := range []string{ownCluster, ownCluster, "fedcba9876543210"} {
		b := newBackup(dir, second, cluster)
		must(t, writeFiles(b, nil, listPart("k", 0, true, "v")))
		var log strings.Builder
		opened, err := Open(t.Context(), dir, nil, &log)
		must(t, err)
		if opened.Name != b.Name {
			t.Errorf("opened %s, want %s", opened.Name, b.Name)
		}
		if cluster == ownCluster && log.Len() > 0 || cluster != ownCluster && !strings.Contains(log.String(), earlier.Path()) {
			t.Errorf("with %d backups, the log is %q", second+1, log.String())
		}
		earlier = b
	}
}

func FuzzDecodeManifest(f *testing.F) {
	f.Fuzz(func(t *testing.T, backup []byte) {
		m, err := decodeManifest(fmt.Appendf(nil, `{"sha256":%q,"backup":%s}`, checksum(backup), backup))
		if err != nil {
			return
		}
		b, err := m.encode()
		must(t, err)
		if again, err := decodeManifest(b); err != nil || again.Name != m.Name || again.Size() != m.Size() {
			t.Errorf("%+v became %+v: %v", m, again, err)
		}
	})
}
