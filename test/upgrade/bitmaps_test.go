package upgrade

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/test/cluster"
)

// A standby of format 5 cannot store a long bitmap. It asks for the raise, and gets the bitmap afterwards.
func TestAStandbyMustBeRaisedForALongBitmap(t *testing.T) {
	t.Parallel()
	home := prepare(t, cluster.Config{Nodes: 1})
	must(t, home.StartAll(step(t, "starting the source")))
	away, dest := prepare(t, cluster.Config{Nodes: 1}), t.TempDir()
	unpack(t, away, release5.standbyFile("promoted.tar.zst"))
	resume(t, away)
	source, spare := home.Nodes[0], away.Nodes[0]
	must(t, connect(t, source, 0).SetBit(t.Context(), "filter", 401414245, 1).Err())
	quord(t, home, source, "set", "history", "1h")
	today, err := cluster.Binary()
	must(t, err)
	startProgram(t, today, "backup", dest, "--follow", "--addr", source.Addr)
	archiveCatchesUp(t, home)

	follower := startProgram(t, today, "standby", "follow", dest, "--discard-writes", "--yes", "--addr", spare.Addr)
	follower.await(t, "run `quord set format 6`")
	db := connect(t, spare, 0)
	await := func(want string, command ...any) {
		eventually(t, want, func() error {
			if got, err := db.Do(t.Context(), command...).Result(); !strings.Contains(fmt.Sprint(got), want) {
				return fmt.Errorf("%v answers %.300v, %v", command, got, err)
			}
			return nil
		})
	}
	await("the format must be raised", "QUORD.STATUS")
	must(t, away.Raise(step(t, "raising the format"), spare, newest))
	quord(t, away, spare, "standby", "promote", "--yes")
	await("401414245", "BITPOS", "filter", 1)
}
