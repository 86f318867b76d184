package backup

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
)

// Format is the format of the files that this version writes.
const Format = 1

const (
	manifestFile = "manifest.json"
	maxManifest  = 512 << 20 // bytes: enough for 20 TiB of chunks
)

// Manifest describes a backup.
type Manifest struct {
	Format int    `json:"format"`
	Name   string `json:"name"`
	// Version is that of the binary that has written it, and Cluster the id of the cluster.
	Version string    `json:"version"`
	Cluster string    `json:"cluster"`
	Time    time.Time `json:"time"`
	// Match has the patterns of the keys, with Go's escapes and quotes, and " or " between them; empty if it has all.
	Match     string `json:"match,omitempty"`
	Encrypted bool   `json:"encrypted"`
	// Keys and Items count the content of the chunks.
	Keys    int64             `json:"keys"`
	Items   int64             `json:"items"`
	Tablets []admin.CutTablet `json:"tablets"`
	Chunks  []Chunk           `json:"chunks"`
	// Settings are those of the cluster by their names. Earlier versions have noted none.
	Settings map[string]string `json:"settings,omitempty"`
	// Cursor is the place of the backup in the feed of changes (package history); empty if history was off.
	Cursor string `json:"cursor,omitempty"`
	// ClusterFormat is the format that the cluster had before the cut. Earlier versions have noted none.
	ClusterFormat format.Number `json:"cluster_format,omitempty"`
}

// Chunk describes a file of a backup.
type Chunk struct {
	Size   int64  `json:"size"`
	SHA256 string `json:"sha256"`
}

// Size returns the size of all chunks in bytes.
func (m *Manifest) Size() (bytes int64) {
	for _, c := range m.Chunks {
		bytes += c.Size
	}
	return bytes
}

// data returns the number and the size of the cluster's keys at the cut.
func (m *Manifest) data() (keys, bytes int64) {
	for _, t := range m.Tablets {
		keys, bytes = keys+t.Keys, bytes+t.Bytes
	}
	return keys, bytes
}

func checksum(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}

func (m *Manifest) encode() ([]byte, error) {
	b, err := json.Marshal(m)
	return fmt.Appendf(nil, "{\"sha256\":%q,\"backup\":%s}\n", checksum(b), b), err
}

// checkReadable returns an error if a restore would refuse a manifest. Such a backup must fail, because it would take the place of good ones.
func checkReadable(file []byte, limit int) error {
	if len(file) > limit {
		return fmt.Errorf("the manifest would have %d bytes, and a restore reads at most %d: divide the keys among backups with --match", len(file), limit)
	}
	if _, err := decodeManifest(file); err != nil {
		return fmt.Errorf("a restore would refuse the manifest: %w", err)
	}
	return nil
}

func decodeManifest(b []byte) (*Manifest, error) {
	var file struct {
		SHA256 string          `json:"sha256"`
		Backup json.RawMessage `json:"backup"`
	}
	if err := json.Unmarshal(b, &file); err != nil {
		return nil, fmt.Errorf("it is damaged: %w", err)
	}
	if file.SHA256 != checksum(file.Backup) {
		return nil, errors.New("it is damaged: its checksum is wrong")
	}
	m := new(Manifest)
	err := json.Unmarshal(file.Backup, m)
	switch {
	case m.Format > Format: // before the error, because its fields may have other types
		return nil, fmt.Errorf("it has format %d, and this version reads up to %d: a newer version of Quord is needed", m.Format, Format)
	case err != nil:
		return nil, fmt.Errorf("it is damaged: %w", err)
	case m.Format < 1 || !backupName.MatchString(m.Name):
		return nil, errors.New("it is damaged: it lacks a format or a name")
	case !coverAllSlots(m.Tablets):
		return nil, errors.New("it is incomplete: its tablets do not have each slot once")
	}
	return m, nil
}

func coverAllSlots(tablets []admin.CutTablet) bool {
	next := 0
	for _, t := range tablets {
		if t.Slots[0] != next || t.Slots[1] < next {
			return false
		}
		next = t.Slots[1] + 1
	}
	return next == slot.Count
}
