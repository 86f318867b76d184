package archive

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/target"
	"github.com/quorddb/quord/internal/cluster/registry"
)

const (
	// watchEvery is the interval at which the keyspaces and users are read, and recordEvery that at which the cluster learns the archive's age.
	watchEvery  = time.Second
	recordEvery = 10 * time.Second
)

var errHistoryOff = errors.New("the cluster keeps no history of its changes: switch it on with `quord set history 1h`")

// checkHistory returns the status of a cluster that keeps history.
func checkHistory(ctx context.Context, c *target.Quord) (s admin.Status, err error) {
	if err := c.Ask(ctx, &s, "QUORD.STATUS"); err != nil {
		return s, err
	}
	if s.Settings == nil || s.Settings.History == "off" {
		return s, errHistoryOff
	}
	return s, nil
}

// watch does the work of a follower that must not delay the feed. It looks for changes of keyspaces and users, which the feed lacks, and
// tells the cluster how far the archive has come.
type watch struct {
	mu      sync.Mutex
	changed *policies     // guarded by mu; not in a file yet
	record  admin.Archive // guarded by mu
	stored  int64         // guarded by mu; the time of the last file
	based   bool          // guarded by mu; a complete backup leads to that file
}

func newWatch(s admin.Status) *watch {
	w := new(watch)
	if s.Backups.Archive != nil {
		w.record = *s.Backups.Archive
	}
	return w
}

func (w *watch) takePolicies() (p *policies) {
	w.mu.Lock()
	defer w.mu.Unlock()
	p, w.changed = w.changed, nil
	return p
}

func (w *watch) noteStored(until int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stored = until
}

func (w *watch) setBased(based bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.based = based
}

func (w *watch) noteGap() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.record.GapMillis, w.based, w.stored = time.Now().UnixMilli(), false, 0
}

// current returns the record for the cluster. Files without a backup restore nothing, so they do not count.
func (w *watch) current() admin.Archive {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.based && w.stored != 0 {
		w.record.TimeMillis = w.stored
	}
	return w.record
}

// run works with its own connection until ctx ends.
func (w *watch) run(ctx context.Context, c *target.Quord, log io.Writer) {
	defer c.Close()
	var (
		known    []byte
		recorded admin.Archive
		due      time.Time
		trouble  = trouble{log: log}
	)
	for ; ctx.Err() == nil; _ = client.Pause(ctx, watchEvery) { // the condition notices an interrupted pause
		limited, cancel := context.WithTimeout(ctx, readTimeout)
		items, err := backup.Policies(limited, c)
		if err == nil && (known == nil || !bytes.Equal(items, known)) {
			known = append([]byte{}, items...)
			w.mu.Lock()
			w.changed = &policies{time.Now().UnixMilli(), known}
			w.mu.Unlock()
		}
		if r := w.current(); r != recorded && (time.Now().After(due) || r.GapMillis != recorded.GapMillis || recorded.TimeMillis == 0) {
			unrecorded := tell(limited, c, r)
			if err = errors.Join(err, unrecorded); unrecorded == nil {
				recorded, due = r, time.Now().Add(recordEvery)
			}
		}
		if err != nil && limited.Err() != nil { // the calls would say that they were interrupted
			err = c.Blame(fmt.Errorf("no node has answered within %s", readTimeout))
		}
		cancel()
		if err != nil && ctx.Err() == nil {
			trouble.note(fmt.Errorf("read the keyspaces and users, or record the age of the archive: %w", err))
			c.Next()
		}
	}
}

func tell(ctx context.Context, c *target.Quord, r admin.Archive) error {
	r.Format = int(registry.Format)
	b, err := json.Marshal(r)
	if err == nil {
		_, err = c.Do(ctx, "QUORD.BACKUP", "ARCHIVED", b)
	}
	return err
}
