package operator

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/upgrade"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/cut"
	"github.com/quorddb/quord/internal/serving/fanout"
)

// BackupNode is the part of a Node for backups.
type BackupNode interface {
	// ReadBackup reads a page of a snapshot at a node, which is given by its id.
	ReadBackup(ctx context.Context, node string, q wire.BackupRead) (*wire.BackupPage, error)
	// AnnounceBackup tells all connected nodes about the progress of a backup.
	AnnounceBackup(ctx context.Context, m wire.BackupNotice) error
	// KeepsHistory reports whether history is on, as far as the node knows.
	KeepsHistory(ctx context.Context) bool
	// Format returns the format of the cluster.
	Format() format.Number
	// SetParameters changes parameters in the registry.
	SetParameters(ctx context.Context, values map[string]string) error
}

const usageBackup = errSyntax + ": QUORD.BACKUP CUT id | READ id tablet index node cursor pattern | KEEP id | CLOSE id tablet | END id | " +
	"RECORD <LATEST | FAILED | RESTORE | DISCARDED> json | ARCHIVED json | STANDBY json; the id is a number above 0 that the caller chooses"

// quordBackup implements QUORD.BACKUP.
func (c call) quordBackup(args [][]byte, out []byte) []byte {
	if err := c.cfg.Node.Format().Require(format.Backups, "a backup or restore"); err != nil {
		return resp.AppendError(out, "ERR "+err.Error()+". Until then there is `quord export`")
	}
	if len(args) == 4 && is(args[1], "record") {
		return c.appendOK(out, c.record(string(args[2]), args[3]))
	}
	if len(args) == 3 && is(args[1], "archived") { // unlike RECORD it is not in the audit log, because it comes every ten seconds
		return c.appendOK(out, c.record("archive", args[2]))
	}
	if len(args) == 3 && is(args[1], "standby") { // the same holds for this one
		return c.appendOK(out, c.record("standby", args[2]))
	}
	var numbers [3]uint64 // id, tablet, index
	for i, arg := range args[2:min(len(args), 2+len(numbers))] {
		var err error
		if numbers[i], err = strconv.ParseUint(string(arg), 10, 64); err != nil {
			return resp.AppendError(out, usageBackup)
		}
	}
	notice := wire.BackupNotice{Backup: numbers[0], Tablet: uint32(numbers[1])}
	switch {
	case numbers[0] == 0 || numbers[1] >= slot.Count:
	case len(args) == 3 && is(args[1], "cut"):
		return c.cut(notice.Backup, out)
	case len(args) == 8 && is(args[1], "read"):
		return c.readPage(string(args[5]), wire.BackupRead{
			Backup: notice.Backup, Tablet: notice.Tablet, Index: numbers[2], Cursor: bytes.Clone(args[6]), Pattern: bytes.Clone(args[7]),
		}, out)
	case len(args) == 3 && is(args[1], "keep"):
		notice.State = wire.BackupRuns
	case len(args) == 4 && is(args[1], "close"):
		notice.State = wire.TabletCopied
	case len(args) == 3 && is(args[1], "end"):
		notice.State = wire.BackupEnded
	}
	if notice.State == 0 {
		return resp.AppendError(out, usageBackup)
	}
	return c.appendOK(out, c.cfg.Node.AnnounceBackup(c.ctx, notice))
}

func (c call) appendOK(out []byte, err error) []byte {
	if err != nil {
		return c.AppendFailure(out, err)
	}
	return resp.AppendOK(out)
}

// askCutEvery is the interval at which the leader of tablet 0 is asked whether the cut has ended.
const askCutEvery = 20 * time.Millisecond

// cut has the leader of tablet 0 make the cut of a backup, and waits for it.
func (c call) cut(backup uint64, out []byte) []byte {
	answer, err := c.awaitCut(cut.Begin(backup))
	if err != nil {
		return c.AppendFailure(out, err)
	}
	return appendTree(out, answer)
}

// awaitCut repeats the question for a cut until that has ended.
func (c call) awaitCut(question request.Command) (answer admin.Cut, err error) {
	ticker := time.NewTicker(askCutEvery)
	defer ticker.Stop()
	for h := c.cfg.NewHost(); ; {
		r := fanout.About(h.Slots().At(0), false, question)
		fanout.AskLeaders(h, r)
		reply, err := fanout.Reply(r)
		if err != nil {
			return answer, Refusal(err.Error())
		}
		if encoded, _, err := resp.BulkAt(reply); err == nil && len(encoded) > 0 {
			err = json.Unmarshal(encoded, &answer)
			return answer, err
		}
		select {
		case <-ticker.C:
		case <-c.ctx.Done():
			return answer, c.ctx.Err()
		}
	}
}

// readPage appends the next cursor and the items of a page.
func (c call) readPage(node string, q wire.BackupRead, out []byte) []byte {
	page, err := c.cfg.Node.ReadBackup(c.ctx, node, q)
	if err == nil && page.Problem != "" {
		err = errors.New(page.Problem)
	}
	if err != nil {
		return c.AppendFailure(out, err)
	}
	return resp.AppendBulk(resp.AppendBulk(resp.AppendArray(out, 2), page.Cursor), page.Items)
}

// record sets a field of admin.Backups. value is JSON; null clears the field.
func (c call) record(field string, value []byte) (err error) {
	values := map[string]string{}
	switch strings.ToLower(field) {
	case "latest":
		values[admin.FailedBackupParameter] = ""
		values[admin.LatestBackupParameter], err = normalized[admin.Backup](value)
	case "failed":
		values[admin.FailedBackupParameter], err = normalized[admin.Backup](value)
	case "restore":
		values[admin.RestoreParameter], err = normalized[admin.Restore](value)
	case "archive":
		values[admin.ArchiveParameter], err = normalized[admin.Archive](value)
		if a := admin.BackupsOf(values).Archive; a != nil && max(a.Format, int(c.cfg.Node.Format())) < int(registry.Format) {
			upgrade.Report(values, upgrade.Archiver{Addr: c.client, Format: a.Format, TimeMillis: a.TimeMillis})
		}
	case "standby":
		values[admin.StandbyParameter], err = normalized[admin.Standby](value)
	case "discarded":
		values[admin.DiscardedParameter], err = normalized[int64](value)
	default:
		err = errors.New("want LATEST, FAILED, RESTORE or DISCARDED")
	}
	if err != nil {
		return fmt.Errorf("RECORD %.20q: %w", field, err)
	}
	ctx, cancel := context.WithTimeout(c.ctx, c.cfg.Timeout)
	defer cancel()
	return c.cfg.Node.SetParameters(ctx, values)
}

// normalized returns JSON with just the fields of T, or "" for null.
func normalized[T any](value []byte) (string, error) {
	var v *T
	if err := json.Unmarshal(value, &v); err != nil || v == nil {
		return "", err
	}
	b, err := json.Marshal(v)
	return string(b), err
}
