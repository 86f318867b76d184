package standby

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/deployment"
	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/redis/record"
)

// A promoted cluster cannot tell all imports and restores of earlier releases from ordinary clients (doc/upgrading.md). So Follow and Promote
// warn of the imports and restores that seem to be unfinished.

const stopEarlierRelease = "If a program of format 4 or earlier still runs it, stop that: it could overwrite keys after the promotion"

// lastDatabase has the sets of copied keys. Without the right to CONFIG GET, a copy keeps its set in database 0.
const lastDatabase = record.Databases - 1

// promotionSearch bounds the time for which warnOfImports delays a promotion.
const promotionSearch = 2 * time.Second

// warnOfImports names the sets of copied keys that have no expiry, because a copy sets that at its end. withArchives includes the sets of
// followers of an archive.
func warnOfImports(ctx context.Context, login client.Login, log io.Writer, withArchives bool, databases ...int) {
	server := deployment.New(login)
	defer server.Close()
	for _, database := range databases {
		// An error costs only the warning, and the next step reports the trouble of the cluster.
		_ = keycopy.Scan(ctx, server.In(database), role.CopiedPrefix+"*", func(names []string) error {
			for _, name := range names {
				source := strings.TrimPrefix(name, role.CopiedPrefix)
				if strings.HasPrefix(source, "archive:") && !withArchives {
					continue
				}
				if left, _ := server.Do(ctx, database, "PTTL", name); left == int64(-1) {
					fmt.Fprintf(log, "quord: warning: the copy from %.200q may not have ended. %s\n", source, stopEarlierRelease)
				}
			}
			return nil
		})
	}
}

// abandonRestores gives up the unfinished restores of a standby. Otherwise their commands would continue them after the promotion, even without
// --replace, and the cluster would take no backups.
func abandonRestores(ctx context.Context, c *backup.Cluster, o *Options) error {
	records, err := askRecords(ctx, c)
	if err != nil || records.Restore == nil {
		return err
	}
	for r := records.Restore; r != nil; r = r.Earlier {
		fmt.Fprintf(o.Log, "quord: warning: a standby gives up the unfinished restore of %.200q. %s\n", r.Name, stopEarlierRelease)
	}
	if !o.DryRun {
		_, err = c.Do(ctx, "QUORD.BACKUP", "RECORD", "RESTORE", "null")
	}
	return err
}
