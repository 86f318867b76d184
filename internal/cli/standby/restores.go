package standby

import (
	"context"
	"fmt"

	"github.com/quorddb/quord/internal/cli/backup"
)

// abandonRestores gives up the unfinished restores of a standby. Otherwise their commands would continue them after the promotion, even without
// --replace, and the cluster would take no backups.
func abandonRestores(ctx context.Context, c *backup.Cluster, o *Options) error {
	records, err := askRecords(ctx, c)
	if err != nil || records.Restore == nil {
		return err
	}
	for r := records.Restore; r != nil; r = r.Earlier {
		fmt.Fprintf(o.Log, "quord: warning: a standby gives up the unfinished restore of %.200q\n", r.Name)
	}
	if o.DryRun {
		return nil
	}
	fenced := c.Another() // a late write must not remove the record of a restore that begins after the promotion
	defer fenced.Close()
	fenced.Begin(o.role.Job("restores"))
	_, err = fenced.Do(ctx, "QUORD.BACKUP", "RECORD", "RESTORE", "null")
	return err
}
