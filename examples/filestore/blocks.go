package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log"
	"os"

	"github.com/quorddb/quord/examples/internal/app"
)

const blockSize = 256 << 10

// directory maps the path of each file to the hash of its inode. An inode lists the hashes of the file's blocks. Both are
// stored as blocks of JSON.
type directory map[string]string

func hashOf(block []byte) string { return fmt.Sprintf("%x", sha256.Sum256(block)) }

// put stores a block and returns its hash. The hashes spread the blocks over all tablets, and equal blocks share a key.
func (s store) put(ctx context.Context, block []byte) (string, error) {
	hash := hashOf(block)
	return hash, app.Retry(ctx, func() error { return s.db.Set(ctx, "block:"+hash, block, 0).Err() })
}

// get returns the block with this hash, and never anything else.
func (s store) get(ctx context.Context, hash string) (block []byte, err error) {
	err = app.Retry(ctx, func() error { block, err = s.db.Get(ctx, "block:"+hash).Bytes(); return err })
	if err != nil {
		return nil, fmt.Errorf("read block %q: %w", hash, err)
	}
	if hashOf(block) != hash {
		return nil, fmt.Errorf("block %q does not match its hash", hash)
	}
	return block, nil
}

func (s store) putJSON(ctx context.Context, v any) (string, error) {
	block, err := json.Marshal(v)
	if err != nil {
		return "", err
	}
	return s.put(ctx, block)
}

func (s store) getJSON(ctx context.Context, hash string, v any) error {
	block, err := s.get(ctx, hash)
	return cmp.Or(err, json.Unmarshal(block, v))
}

// putFile stores the blocks of a file, and returns the hash of its inode.
func (s store) putFile(ctx context.Context, r io.Reader) (string, error) {
	inode := []string{}
	for {
		block, err := io.ReadAll(io.LimitReader(r, blockSize))
		if err != nil {
			return "", err
		}
		if len(block) == 0 {
			return s.putJSON(ctx, inode)
		}
		hash, err := s.put(ctx, block)
		if err != nil {
			return "", err
		}
		inode = append(inode, hash)
	}
}

func (s store) getFile(ctx context.Context, hash string, w io.Writer) error {
	var inode []string
	if err := s.getJSON(ctx, hash, &inode); err != nil {
		return err
	}
	for _, hash := range inode {
		block, err := s.get(ctx, hash)
		if err != nil {
			return err
		}
		if _, err := w.Write(block); err != nil {
			return err
		}
	}
	return nil
}

// putDirectory stores the regular files below dir, and returns the hash of their directory. It refuses the secret file.
func (s store) putDirectory(ctx context.Context, dir, secret string) (string, error) {
	key, err := os.Stat(secret)
	if err != nil {
		return "", err
	}
	files, tree := directory{}, os.DirFS(dir)
	err = fs.WalkDir(tree, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		if !entry.Type().IsRegular() {
			log.Printf("%q is no regular file, and is left out", name)
			return nil
		}
		f, err := tree.Open(name)
		if err != nil {
			return err
		}
		defer f.Close()
		if info, err := f.Stat(); err != nil || os.SameFile(info, key) {
			return cmp.Or(err, errors.New("it holds the private key"))
		}
		files[name], err = s.putFile(ctx, f)
		return err
	})
	if err != nil {
		return "", fmt.Errorf("publish %q: %w", dir, err)
	}
	return s.putJSON(ctx, files)
}
