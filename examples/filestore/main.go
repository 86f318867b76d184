// Command filestore publishes directories in the manner of CFS (Dabek et al., SOSP 2001). Files are cut into blocks.
// A block's key is its hash. The publisher signs the hash of the topmost block into a ledger. So a reader who knows the
// publisher's public key can check every byte, and need not trust the cluster.
package main

import (
	"context"
	"crypto/ed25519"
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/examples/internal/app"
)

func main() {
	keyFile := flag.String("key", "publisher.key", "the `file` with the publisher's private key; publish creates it")
	app.Main("filestore", func(ctx context.Context, db *redis.Client) error {
		s := store{db}
		switch verb, n := flag.Arg(0), flag.NArg(); {
		case verb == "publish" && n == 2:
			return s.publish(ctx, flag.Arg(1), *keyFile)
		case verb == "ls" && n == 2:
			files, err := s.open(ctx, flag.Arg(1))
			for _, name := range slices.Sorted(maps.Keys(files)) {
				fmt.Printf("%q\n", name)
			}
			return err
		case verb == "cat" && n == 3:
			files, err := s.open(ctx, flag.Arg(1))
			if err != nil {
				return err
			}
			if files[flag.Arg(2)] == "" {
				return fmt.Errorf("the publisher has no file %q", flag.Arg(2))
			}
			return s.getFile(ctx, files[flag.Arg(2)], os.Stdout)
		}
		return errors.New("want, after the flags: publish DIRECTORY, ls PUBLISHER or cat PUBLISHER FILE")
	})
}

// store holds blocks and signed roots.
type store struct{ db *redis.Client }

// publish stores all blocks first, and then the root. So readers see the old version or the whole new one.
func (s store) publish(ctx context.Context, dir, keyFile string) error {
	key, err := loadKey(keyFile)
	if err != nil {
		return err
	}
	root, err := s.putDirectory(ctx, dir, keyFile)
	if err != nil {
		return err
	}
	if err := s.signRoot(ctx, key, root); err != nil {
		return fmt.Errorf("sign the root: %w", err)
	}
	_, err = fmt.Printf("%x\n", key.Public())
	return err
}

// open returns the latest directory of a publisher.
func (s store) open(ctx context.Context, publisher string) (files directory, err error) {
	public, err := hex.DecodeString(publisher)
	if err != nil || len(public) != ed25519.PublicKeySize {
		return nil, fmt.Errorf("publisher %q: want the 64 digits that publish prints", publisher)
	}
	v, err := s.latest(ctx, public)
	if err != nil {
		return nil, err
	}
	if v.root == "" {
		return nil, errors.New("this publisher has published nothing")
	}
	err = s.getJSON(ctx, v.root, &files)
	return files, err
}
