//go:build soak && linux

package packaged

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// image is the image for this processor, as a runtime reads it from the OCI archive.
type image struct {
	layers []string // their files
	digest string   // of the configuration
	Config struct {
		User                 string
		Env, Entrypoint, Cmd []string
	}
}

// manifest holds the fields of an index and of a manifest.
type manifest struct {
	Manifests, Layers []descriptor
	Config            descriptor
}

type descriptor struct {
	Digest   string
	Platform struct{ Architecture string }
}

// loadImage loads the image whose tag has a suffix.
func loadImage(t *testing.T, suffix string) *image {
	t.Helper()
	dir := newDir(t)
	run(t, "tar", "-xf", released(t, "*.oci"+suffix+".tar"), "-C", dir)
	blob := func(d descriptor) string {
		name := filepath.Join(dir, "blobs", strings.Replace(d.Digest, ":", "/", 1))
		if got := fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(read(t, name)))); got != d.Digest {
			t.Fatalf("the blob %s has the digest %s", d.Digest, got)
		}
		return name
	}
	var top, index, own manifest
	decode(t, dir+"/index.json", &top)
	decode(t, blob(top.Manifests[0]), &index)
	for _, d := range index.Manifests {
		if d.Platform.Architecture == runtime.GOARCH {
			decode(t, blob(d), &own)
		}
	}
	im := &image{digest: own.Config.Digest}
	decode(t, blob(own.Config), im)
	for _, d := range own.Layers {
		im.layers = append(im.layers, blob(d))
	}
	return im
}

func decode(t *testing.T, file string, into any) {
	t.Helper()
	must(t, json.Unmarshal([]byte(read(t, file)), into))
}

// unpack returns a new directory with the files of the image.
func (im *image) unpack(t *testing.T) string {
	t.Helper()
	root := newDir(t)
	for _, layer := range im.layers {
		run(t, "tar", "--numeric-owner", "-xpf", layer, "-C", root)
	}
	return root
}

// The command of the manual starts a single node from the image.
func TestImage(t *testing.T) {
	n := newNetwork(t)
	c := n.add("quord", []string{"serve", "--init", "--advertise", "localhost"}, []string{"QUORD_PASSWORD=secret"})
	n.start(c)
	c.exec("quord", "probe", "servingz", "--wait", "2m")
	c.exec("quord", "put", "greeting", "hello")
	if got := c.exec("quord", "get", "greeting"); got != "hello" {
		t.Errorf("got %q", got)
	}
	if !x509.NewCertPool().AppendCertsFromPEM([]byte(read(t, c.root+"/etc/ssl/certs/ca-certificates.crt"))) {
		t.Error("the image has no root certificates")
	}
	var docker []struct{ Config string }
	must(t, json.Unmarshal([]byte(run(t, "tar", "-xOf", released(t, "*_"+runtime.GOARCH+".docker.tar"), "manifest.json")), &docker))
	if len(docker) != 1 || docker[0].Config != n.image.digest {
		t.Errorf("the archive for Docker has %v, want the image %s", docker, n.image.digest)
	}
}

// The command and the health check of a Compose file for Redis work with the image.
func TestImageInThePlaceOfRedis(t *testing.T) {
	n := newNetwork(t)
	c := n.add("redis", []string{"redis-server", "--requirepass", "secret", "--appendonly", "yes"}, nil)
	n.start(c)
	eventually(t, func() error {
		_, err := output(c.command([]string{"redis-cli", "-e", "-h", "redis", "-a", "secret", "ping"}))
		return err
	})
	if read(t, c.root+"/data/quord-node/node.key") == "" {
		t.Error("the node is not in the volume")
	}
}
