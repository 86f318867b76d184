package e2e

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

// An archive would stop after a rotation of the authority, as soon as a node restarts, and its log would blame the tablets.
func TestAnArchiverFollowsARotation(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 1, Replicas: 1, Tablets: 1, Password: applicationPassword})
	ctx, n := within(t, 3*time.Minute, "the test"), c.Nodes[0]
	asOperator(t, 0, "set", "history", "1h", "--addr", n.Addr)
	old, _ := asOperator(t, 0, "ca", "--addr", n.Addr)
	file := fileWith(t, old)
	archiver := startFollowingWith(ctx, t, []string{"QUORD_CACERT=" + file, "QUORD_PASSWORD=" + applicationPassword}, "backup", t.TempDir(), "--addr", n.Addr)
	archiver.await(ctx, " as of ", 1)

	asOperator(t, 0, "ca", "rotate", "--addr", n.Addr)
	next, _ := asOperator(t, 0, "ca", "rotate", "--finish", "--addr", n.Addr)
	must(t, os.WriteFile(file, []byte(old+next[:100]), 0o600))
	must(t, n.Terminate(ctx))
	must(t, n.Start())
	archiver.await(ctx, "read the changes: the certificate of "+n.Addr+" is not accepted", 1)
	if said := archiver.output(); !strings.Contains(said, "is damaged") || strings.Contains(said, "majority") {
		t.Errorf("the archiver says:\n%s", said)
	}
	must(t, os.WriteFile(file, []byte(next), 0o600))
	archiver.await(ctx, "the changes are read again", 1)
}
