package operator

import (
	"context"
	"fmt"
	"strconv"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/cluster/upgrade"
)

// knownFormat reports whether value is the number of a format that this version knows.
func knownFormat(value []byte) bool {
	n, err := strconv.Atoi(string(value))
	return err == nil && n >= int(format.Oldest) && n <= int(format.Newest)
}

// setFormat raises the format of the cluster. The tablets follow afterwards.
func (c call) setFormat(ctx context.Context, value []byte, dryRun bool) (string, error) {
	n, err := strconv.Atoi(string(value))
	if err != nil {
		return "", err
	}
	ring, err := c.cfg.Node.Ring(ctx)
	if err != nil {
		return "", err
	}
	if err := upgrade.CheckRaise(&ring.Upgrade, n); err != nil {
		return "", err
	}
	const sentence = "the cluster %s format %d instead of %d, and a version that does not know it %s"
	switch {
	case n == ring.Upgrade.Format:
		return fmt.Sprintf("the cluster uses format %d already", n), nil
	case dryRun:
		return fmt.Sprintf(sentence, "would use", n, ring.Upgrade.Format, "could not run in it any more"), nil
	}
	change := upgrade.Raise(format.Number(ring.Upgrade.Format), uint32(n))
	if err := c.cfg.Node.ChangeSettings(ctx, Settings{Format: *change.Format, SplitMultiKey: change.SplitMultiKey}); err != nil {
		return "", err
	}
	return fmt.Sprintf(sentence, "uses", n, ring.Upgrade.Format, "cannot run in it any more"), nil
}
