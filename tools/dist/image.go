package main

import (
	"bytes"
	"encoding/pem"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// imageUser is the user and the group of the process: "nonroot" by the convention of images without a base.
const imageUser = 65532

// redisNames are further names of the binary in the image. The packages lack them, so that they can be installed beside Redis.
var redisNames = []string{"redis-server", "redis-cli", "valkey-server", "valkey-cli"}

// variant is one of the images of a release.
type variant struct {
	suffix   string // of its tag, and in the names of its archives
	config   func() v1.Config
	files    func(arch string) ([]file, error) // the files of this image alone
	licences string
}

var plainImage = variant{config: imageConfig, licences: "Apache-2.0", files: func(string) ([]file, error) {
	return []file{{name: "data/", mode: 0o700, owner: imageUser}}, nil
}}

// imageConfig says how the image runs. deploy/Dockerfile says the same.
func imageConfig() v1.Config {
	return v1.Config{
		User:         fmt.Sprintf("%d:%d", imageUser, imageUser),
		Env:          []string{"PATH=/usr/local/bin", "QUORD_DIR=/data", "QUORD_ADDR=0.0.0.0:6379", "QUORD_SENTINEL_ADDR=0.0.0.0:26379"},
		ExposedPorts: map[string]struct{}{"6379/tcp": {}, "7379/tcp": {}, "8379/tcp": {}, "16379/tcp": {}, "26379/tcp": {}, "27379/tcp": {}},
		Volumes:      map[string]struct{}{"/data": {}},
		Entrypoint:   []string{"/usr/local/bin/quord"},
		Cmd:          []string{"serve"},
	}
}

func (r *release) tag(v variant) string {
	return "quord:" + strings.ReplaceAll(r.version, "+", "_") + v.suffix
}

func (r *release) dockerArchive(v variant, arch string) string {
	return fmt.Sprintf("quord_%s_%s.docker%s.tar", r.number(), arch, v.suffix)
}

// writeImages writes an archive for `docker load` for each binary, and one OCI archive with all of them.
func (r *release) writeImages(v variant, binaries []binary) error {
	tag, err := name.NewTag(r.tag(v))
	if err != nil {
		return err
	}
	index := mutate.IndexMediaType(empty.Index, types.OCIImageIndex)
	for _, b := range binaries {
		image, err := r.image(v, b)
		if err != nil {
			return fmt.Errorf("the image for %s: %w", b.arch, err)
		}
		if err := tarball.WriteToFile(filepath.Join(r.out, r.dockerArchive(v, b.arch)), tag, image); err != nil {
			return err
		}
		index = mutate.AppendManifests(index, mutate.IndexAddendum{
			Add: image, Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: b.system, Architecture: b.arch}},
		})
	}
	dir, err := layout.Write(filepath.Join(r.work, "oci"+v.suffix), empty.Index)
	if err != nil {
		return err
	}
	if err := dir.AppendIndex(index, layout.WithAnnotations(map[string]string{"org.opencontainers.image.ref.name": tag.TagStr()})); err != nil {
		return err
	}
	files, err := readTree(string(dir), "")
	if err != nil {
		return err
	}
	return r.writeTar(fmt.Sprintf("quord_%s.oci%s.tar", r.number(), v.suffix), files)
}

// image returns the image of a binary. It has one layer, and no base.
func (r *release) image(v variant, b binary) (v1.Image, error) {
	program, err := os.ReadFile(filepath.Join(b.dir, "quord"))
	if err != nil {
		return nil, err
	}
	licences, err := os.ReadFile(filepath.Join(b.dir, "LICENSES"))
	if err != nil {
		return nil, err
	}
	own, err := v.files(b.arch)
	if err != nil {
		return nil, err
	}
	files := []file{{name: "tmp/", mode: 0o1777}}
	for _, dir := range []string{"etc/", "etc/ssl/", "etc/ssl/certs/", "usr/", "usr/local/", "usr/local/bin/"} {
		files = append(files, file{name: dir, mode: 0o755})
	}
	for _, name := range redisNames {
		files = append(files, file{name: "usr/local/bin/" + name, mode: 0o777, link: "quord"})
	}
	var content bytes.Buffer
	err = r.pack(&content, append(append(files, own...),
		file{name: "LICENSES", content: licences},
		file{name: "etc/ssl/certs/ca-certificates.crt", content: rootCertificates()},
		file{name: "usr/local/bin/quord", mode: 0o755, content: program}))
	if err != nil {
		return nil, err
	}
	open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(content.Bytes())), nil }
	layer, err := tarball.LayerFromOpener(open, tarball.WithMediaType(types.OCILayer), tarball.WithCompressedCaching)
	if err != nil {
		return nil, err
	}
	config := &v1.ConfigFile{
		OS: b.system, Architecture: b.arch, Created: v1.Time{Time: r.time}, Config: v.config(), RootFS: v1.RootFS{Type: "layers"},
	}
	config.Config.Labels = map[string]string{
		"org.opencontainers.image.version": r.version, "org.opencontainers.image.revision": r.commit,
		"org.opencontainers.image.licenses": v.licences, "org.opencontainers.image.source": "https://github.com/quorddb/quord",
	}
	image, err := mutate.ConfigFile(mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON), config)
	if err != nil {
		return nil, err
	}
	return mutate.AppendLayers(image, layer)
}

// rootCertificates returns Mozilla's roots, for backups to S3. It omits those that Mozilla trusts only in part, because a
// file cannot say so.
func rootCertificates() (text []byte) {
	for root := range bundle.Roots() {
		if root.Constraint == nil {
			text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})...)
		}
	}
	return text
}
