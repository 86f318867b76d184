package standalone

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/quorddb/quord/internal/cli/rdbsave"
)

// After SHUTDOWN SAVE, users may start Redis, and later Quord again. The node would then serve outdated keys. But SHUTDOWN SAVE is also
// an ordinary stop, so the next start is refused only if Redis has written the very files of the save.

const (
	stoppedFile = "stopped"
	// stoppedLine has the Unix time of the save, and the names of its RDB file and of its manifest. The latter may be empty.
	stoppedLine = "saved %d dump %q manifest %q\n"
)

// NoteStop records that the node has stopped with all its writes in the latest save.
func (d *Dir) NoteStop(savedAt int64) error {
	manifest := ""
	if d.isOwn(d.redis.base()) {
		manifest = d.redis.manifest()
	}
	return d.record(stoppedFile, fmt.Sprintf(stoppedLine, savedAt, d.redis.RDB, manifest))
}

// checkNotContinued refuses the node in dir if Redis has gone on since NoteStop.
func checkNotContinued(dir string) error {
	path := filepath.Join(dir, stoppedFile)
	text, err := os.ReadFile(path)
	if err != nil {
		return nil //nolint:nilerr // the node reports a directory that cannot be read
	}
	var savedAt int64
	var dump, manifest string
	if _, err := fmt.Sscanf(string(text), stoppedLine, &savedAt, &dump, &manifest); err != nil {
		return fmt.Errorf("read %s: %w. The node starts without this file", path, err)
	}
	r := redisDir{path: filepath.Join(dir, "..")}
	var newer []string
	if isLaterDump(r.beginning(dump), savedAt) {
		newer = append(newer, dump)
	}
	if manifest != "" && bytes.Contains(r.beginning(manifest), []byte(" type i")) { // Redis adds an increment at its start
		newer = append(newer, manifest)
	}
	if len(newer) == 0 {
		return nil
	}
	return fmt.Errorf("since the node has saved and stopped, Redis has written %s: move %s away to import the newer data, "+
		"or delete %s to go on without it", strings.Join(newer, ", "), dir, path)
}

// isLaterDump reports whether Redis may have written the RDB file with this beginning at a Unix time or later. The time of modification
// would not do, because a backup that is put back gets a new one.
func isLaterDump(beginning []byte, since int64) bool {
	if len(beginning) == 0 || rdbsave.MarkOf(beginning) != "" {
		return false
	}
	_, created, _ := bytes.Cut(beginning, []byte("\xfa\x05ctime\xc2")) // an auxiliary field with a number of 4 bytes
	return len(created) < 4 || int64(binary.LittleEndian.Uint32(created)) >= since
}
