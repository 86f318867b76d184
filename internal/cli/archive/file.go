package archive

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"regexp"
	"strconv"

	"github.com/quorddb/quord/internal/cli/backup"
)

const (
	// fileFormat is the format of the files that this version writes.
	fileFormat = 1
	// perFolder is the number of files in a folder: one page of a listing in S3.
	perFolder = 1000
)

// Only files with these names are ever deleted.
var (
	archiveName = regexp.MustCompile(`^changes-[0-9a-f]{8}$`)
	folderName  = regexp.MustCompile(`^\d{6,12}$`)
	fileName    = regexp.MustCompile(`^(\d{9,15})-(\d{1,16})-([0-9a-f]{8})(\.more)?\.changes$`)
)

func archiveOf(cluster string) string { return fmt.Sprintf("changes-%.8s", cluster) }

// file is what the name of a file tells.
type file struct {
	number int64
	until  int64 // see history.Reply
	run    uint32
	more   bool
}

func (f file) name() string {
	more := ""
	if f.more {
		more = ".more"
	}
	return fmt.Sprintf("%09d-%d-%08x%s.changes", f.number, f.until, f.run, more)
}

func folderOf(number int64) string { return fmt.Sprintf("%06d", number/perFolder) }

// in returns the name of the file in its bucket.
func (f file) in(archive string) string { return path.Join(archive, folderOf(f.number), f.name()) }

func parseName(name string) (f file, ok bool) {
	m := fileName.FindStringSubmatch(name)
	if m == nil {
		return file{}, false
	}
	number, _ := strconv.ParseInt(m[1], 10, 64) // the pattern bounds all three
	until, _ := strconv.ParseInt(m[2], 10, 64)
	run, _ := strconv.ParseUint(m[3], 16, 32)
	f = file{number, until, uint32(run), m[4] != ""}
	return f, f.name() == name
}

func compareFiles(a, b file) int {
	return cmp.Or(cmp.Compare(a.number, b.number), cmp.Compare(a.until, b.until), cmp.Compare(a.run, b.run))
}

// header describes a file.
type header struct {
	Format  int    `json:"format"`
	Name    string `json:"name"`
	Cluster string `json:"cluster"`
	// Previous is the name of the file before it, and PreviousSum the checksum of that one's header. A chain begins without them.
	Previous    string `json:"previous,omitempty"`
	PreviousSum string `json:"previous_sha256,omitempty"`
	// From and To are the cursors before and after its transactions.
	From      string `json:"from"`
	To        string `json:"to"`
	Encrypted bool   `json:"encrypted"`
	BodySum   string `json:"body_sha256"`
	// Causes is a causeList, sealed like the body. It is empty if no command has a cause.
	Causes []byte `json:"causes,omitempty"`

	sum string
}

func checksum(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}

// encode completes the header, and returns the file with some entries.
func (h *header) encode(entries []byte, to backup.Recipients) ([]byte, error) {
	body, err := backup.Seal(entries, to)
	if err != nil {
		return nil, err
	}
	h.Format, h.Encrypted, h.BodySum = fileFormat, len(to) > 0, checksum(body)
	b, err := json.Marshal(h)
	h.sum = checksum(b)
	return append(fmt.Appendf(nil, "{\"sha256\":%q,\"changes\":%s}\n", h.sum, b), body...), err
}

// errDamaged is wrapped by the errors about files that no version has written.
var errDamaged = errors.New("it is damaged")

// decodeFile checks a file, and returns its header and its sealed body.
func decodeFile(b []byte) (h *header, body []byte, err error) {
	line, body, _ := bytes.Cut(b, []byte("\n"))
	var first struct {
		SHA256  string          `json:"sha256"`
		Changes json.RawMessage `json:"changes"`
	}
	if json.Unmarshal(line, &first) != nil || first.SHA256 != checksum(first.Changes) {
		return nil, nil, fmt.Errorf("%w: the checksum of its first line is wrong", errDamaged)
	}
	h = &header{sum: first.SHA256}
	err = json.Unmarshal(first.Changes, h)
	switch {
	case h.Format > fileFormat: // before the error, because its fields may have other types
		return nil, nil, fmt.Errorf("it has format %d, and this version reads up to %d: a newer version of Quord is needed", h.Format, fileFormat)
	case err != nil || h.Format < 1:
		return nil, nil, fmt.Errorf("%w: its first line is no header", errDamaged)
	case h.BodySum != checksum(body):
		return nil, nil, fmt.Errorf("%w: its checksum is wrong", errDamaged)
	}
	return h, body, nil
}

// follows reports whether a file continues another one.
func (h *header) follows(previous *header) bool {
	return h.Previous == previous.Name && h.PreviousSum == previous.sum && h.From == previous.To
}
