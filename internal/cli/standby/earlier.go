package standby

import (
	"context"
	"fmt"
	"strings"

	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/cli/backup"
)

// requireNoEarlierTool returns an error while an import or a restore is connected that no promotion could stop. See package role.
func requireNoEarlierTool(ctx context.Context, c *backup.Cluster) error {
	reply, err := c.Do(ctx, "CLIENT", "LIST")
	if err != nil {
		return fmt.Errorf("look for imports and restores of earlier releases: %w", err)
	}
	for line := range strings.Lines(fmt.Sprint(reply)) {
		fields := map[string]string{}
		for field := range strings.FieldsSeq(line) {
			name, value, _ := strings.Cut(field, "=")
			fields[name] = value
		}
		if fields["name"] == role.EarlierToolName {
			return fmt.Errorf("an import or a restore of an earlier release is connected from %.100q to %.100q, and could overwrite keys after "+
				"the promotion: end that program, also if it is suspended, and repeat the command", fields["addr"], fields["laddr"])
		}
	}
	return nil
}
