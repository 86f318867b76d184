//go:build soak

package e2e

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/quorddb/quord/internal/base/freeport"
	"github.com/quorddb/quord/test/cluster"
)

// startS3 starts SeaweedFS with the bucket "backups", and sets the variables that name it. It listens only on loopback, and sends no
// telemetry.
func startS3(ctx context.Context, t *testing.T) {
	root, err := cluster.Root()
	must(t, err)
	weed, dir := filepath.Join(root, "bin", "tools", "seaweedfs", "bin", "weed"), t.TempDir()
	if _, err := os.Stat(weed); err != nil {
		t.Fatalf("%v: `make s3` installs it", err)
	}
	users := filepath.Join(dir, "users.json")
	must(t, os.WriteFile(users, []byte(`{"identities":[{"name":"test","credentials":[{"accessKey":"id","secretKey":"secret"}],
		"actions":["Admin","Read","Write","List"]}]}`), 0o600))
	args := []string{
		"server", "-dir=" + dir, "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", "-master.volumeSizeLimitMB=64", "-volume.max=32",
		"-volume.minFreeSpace=100MiB", "-s3", "-s3.config=" + users, "-s3.port.iceberg=0",
	}
	ports := map[string]string{}
	for _, part := range []string{"master", "volume", "filer", "s3"} {
		for _, flag := range []string{part + ".port", part + ".port.grpc"} {
			addr, err := freeport.Addr()
			must(t, err)
			_, ports[flag], _ = net.SplitHostPort(addr)
			args = append(args, fmt.Sprintf("-%s=%s", flag, ports[flag]))
		}
	}
	addr := "127.0.0.1:" + ports["s3.port"]
	server, err := cluster.StartServer(ctx, addr, filepath.Join(dir, "log"), weed, args...)
	must(t, err)
	t.Cleanup(func() { must(t, server.Kill()) })
	shell := exec.CommandContext(ctx, weed, "shell", fmt.Sprintf("-master=127.0.0.1:%s.%s", ports["master.port"], ports["master.port.grpc"]),
		fmt.Sprintf("-filer=127.0.0.1:%s.%s", ports["filer.port"], ports["filer.port.grpc"]))
	shell.Stdin, shell.Env = strings.NewReader("s3.bucket.create -name backups\n"), append(os.Environ(), "HOME="+dir, "TMPDIR="+dir)
	if out, err := shell.CombinedOutput(); err != nil {
		t.Fatalf("create the bucket: %v: %s", err, out)
	}
	for name, value := range map[string]string{
		"AWS_ENDPOINT_URL_S3": "", "AWS_ENDPOINT_URL": "http://" + addr, "AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "secret",
		"AWS_SESSION_TOKEN": "", "AWS_REGION": "us-east-1",
	} {
		t.Setenv(name, value)
	}
}

func TestBackupToS3(t *testing.T) {
	from, to := newCluster(t, cluster.Config{Nodes: 3, Tablets: 4}).Nodes[0], newCluster(t, cluster.Config{Nodes: 1}).Nodes[0]
	ctx := within(t, 5*time.Minute, "the backups to S3")
	startS3(ctx, t)
	key, err := age.GenerateHybridIdentity()
	must(t, err)
	identity := filepath.Join(t.TempDir(), "key.txt")
	must(t, os.WriteFile(identity, []byte(key.String()+"\n"), 0o600))
	db := client(t, from)
	fillAllKinds(ctx, t, db)
	fillBlobs(ctx, t, db, "fixed:blob:", 10)

	const dest = "s3://backups/some/prefix"
	expect(ctx, t, nil, 1, "has no backup", "verify-backup", dest)
	first, _, _ := strings.Cut(expect(ctx, t, from, 0, dest+"/", "backup", dest), " ")
	expect(ctx, t, nil, 0, first+" is intact", "verify-backup", first)
	expect(ctx, t, from, 0, "deleted 1 older backup", "backup", dest, "--keep", "1", "--to", key.Recipient().String())
	expect(ctx, t, nil, 1, "has no backup", "verify-backup", first)
	expect(ctx, t, nil, 0, "only the checksums", "verify-backup", dest)
	expect(ctx, t, to, 1, "is encrypted", "restore", dest)
	expect(ctx, t, to, 0, "restored 326 keys", "restore", dest, "--identity", identity)
	if got, want := fixedKeys(ctx, t, to), fixedKeys(ctx, t, from); !slices.Equal(got, want) {
		t.Errorf("the restored cluster has other keys: %d lines instead of %d", len(got), len(want))
	}

	t.Setenv("AWS_SECRET_ACCESS_KEY", "mistyped")
	expect(ctx, t, from, 1, "signature", "backup", dest)
}

// BGSAVE sends an encrypted backup to S3, from which another cluster is restored. SAVE tells when the storage refuses it.
func TestBackupToS3ByBGSAVE(t *testing.T) {
	ctx := within(t, 5*time.Minute, "the backups to S3")
	startS3(ctx, t) // first, because the nodes take its variables
	key, err := age.GenerateHybridIdentity()
	must(t, err)
	identity := filepath.Join(t.TempDir(), "key.txt")
	must(t, os.WriteFile(identity, []byte(key.String()+"\n"), 0o600))
	const dest = "s3://backups/of/nodes"
	flags := []string{"--backup-to", dest, "--backup-keep", "1", "--backup-recipient", key.Recipient().String()}
	from := newCluster(t, cluster.Config{Nodes: 3, Tablets: 4, Flags: flags}).Nodes[0]
	to := newCluster(t, cluster.Config{Nodes: 1, Flags: []string{"--backup-to", "s3://backups/other"}}).Nodes[0]
	db := client(t, from)
	fillAllKinds(ctx, t, db)

	must(t, db.Save(ctx).Err())
	first, _, _ := strings.Cut(expect(ctx, t, nil, 0, "is intact", "verify-backup", dest, "--identity", identity), " is intact")
	first = first[strings.LastIndex(first, dest):]
	fillBlobs(ctx, t, db, "fixed:blob:", 10)
	before := db.LastSave(ctx).Val()
	must(t, db.BgSave(ctx).Err())
	until(ctx, t, func() bool {
		return db.LastSave(ctx).Val() > before && strings.Contains(db.Info(ctx, "persistence").Val(), "rdb_bgsave_in_progress:0")
	}, func() string { return from.Tail(10) })
	expect(ctx, t, nil, 1, "has no backup", "verify-backup", first)
	expect(ctx, t, to, 1, "is encrypted", "restore", dest)
	expect(ctx, t, to, 0, "restored 326 keys", "restore", dest, "--identity", identity)
	if got, want := fixedKeys(ctx, t, to), fixedKeys(ctx, t, from); !slices.Equal(got, want) {
		t.Errorf("the restored cluster has other keys: %d lines instead of %d", len(got), len(want))
	}

	must(t, to.Kill())
	to.Env = append(to.Env, "AWS_SECRET_ACCESS_KEY=wrong")
	must(t, to.Start())
	must(t, to.WaitReady(ctx))
	db = client(t, to)
	if err := db.Save(ctx).Err(); err == nil || !strings.Contains(err.Error(), "signature") || db.LastSave(ctx).Val() != 0 {
		t.Errorf("SAVE with a wrong secret: %v", err)
	}
}

// An encrypted archive in S3 survives the death of its follower, and --keep leaves what the backups need. It has a new ledger, too.
func TestBackupToS3WithAnArchive(t *testing.T) {
	from, to := newCluster(t, cluster.Config{Nodes: 1, Tablets: 2}).Nodes[0], newCluster(t, cluster.Config{Nodes: 1}).Nodes[0]
	ctx, dir := within(t, 5*time.Minute, "the archive in S3"), t.TempDir()
	startS3(ctx, t)
	key, err := age.GenerateHybridIdentity()
	must(t, err)
	identity, bob := filepath.Join(dir, "key.txt"), filepath.Join(dir, "bob")
	must(t, os.WriteFile(identity, []byte(key.String()+"\n"), 0o600))

	const dest = "s3://backups/some/prefix"
	follow := []string{"backup", dest, "--addr", from.Addr, "--to", key.Recipient().String(), "--keep", "1"}
	expect(ctx, t, from, 0, "", "set", "history", "1h")
	db, follower := client(t, from), startFollowing(ctx, t, append(follow, "--every", "2s")...)
	follower.await(ctx, "deleted 1 older backup", 2)
	follower.interrupt()
	follower = startFollowing(ctx, t, follow...)
	fillAllKinds(ctx, t, db)
	mark(ctx, t, db, dest, "first", "--identity", identity)
	follower.kill()
	fillBlobs(ctx, t, db, "fixed:blob:", 10)
	expect(ctx, t, nil, 0, "", "ledger", "keygen", bob)
	for _, prefix := range []string{"invoice:", "order:"} {
		expect(ctx, t, from, 0, "", "ledger", "add", prefix)
		expect(ctx, t, from, 0, "", "ledger", "allow", prefix, bob+".pub")
	}
	expect(ctx, t, from, 0, "leaf 1", "sign", "invoice:7", bob+".pub", "--key", bob+".key")
	startFollowing(ctx, t, follow...)
	mark(ctx, t, db, dest, "second", "--identity", identity)

	expect(ctx, t, nil, 0, "the changes are intact", "verify-backup", dest)
	expect(ctx, t, nil, 1, "is encrypted", "changes", dest)
	expect(ctx, t, to, 1, "is encrypted", "restore", dest, "--at", "latest")
	expect(ctx, t, to, 0, "restored 328 keys", "restore", dest, "--at", "latest", "--identity", identity)
	if got, want := fixedKeys(ctx, t, to), fixedKeys(ctx, t, from); !slices.Equal(got, want) {
		t.Errorf("the restored cluster has other keys: %d lines instead of %d", len(got), len(want))
	}
	expect(ctx, t, to, 0, "PUBLIC KEY", "get", "invoice:7")
}
