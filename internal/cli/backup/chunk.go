package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"path"
	"strings"
	"sync"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"

	"github.com/quorddb/quord/internal/base/textfile"
	"github.com/quorddb/quord/internal/cli/bucket"
	"github.com/quorddb/quord/internal/cli/client"
)

const (
	// chunkSize is the size of the items from which a chunk takes no further one.
	chunkSize = 4 << 20
	// maxChunk bounds a chunk and its content. It has room for a last item of the size of the largest request.
	maxChunk = 128 << 20
	// maxReads bounds the chunks that are read at a time.
	maxReads = 4
)

func chunkFile(i int) string { return fmt.Sprintf("%06d.chunk", i) }

// Recipients are the public keys for which a backup is encrypted, and Identities the private keys that decrypt one.
type (
	Recipients []age.Recipient
	Identities []age.Identity
)

// ParseRecipients parses public keys of age. Its errors do not contain them, because one may be a private key by mistake.
func ParseRecipients(keys []string) (all Recipients, err error) {
	for _, key := range keys {
		//lint:ignore SA1019 most users have keys of X25519
		some, err := age.ParseRecipients(strings.NewReader(key))
		if err != nil {
			return nil, errors.New("want a public key of age, which begins with age1; `age-keygen` makes one")
		}
		all = append(all, some...)
	}
	if len(all) > 0 {
		_, err = age.Encrypt(io.Discard, all...) // some kinds cannot be mixed
	}
	return all, err
}

// ReadIdentities reads the private keys in a file of age-keygen.
func ReadIdentities(file string) (Identities, error) {
	if strings.HasPrefix(strings.ToUpper(file), "AGE-SECRET-KEY-") {
		return nil, errors.New("want the name of a file with the key, not the key")
	}
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	all, err := age.ParseIdentities(textfile.NewReader(f))
	if err != nil {
		return nil, fmt.Errorf("%s has no private key of age, which begins with AGE-SECRET-KEY-", file)
	}
	return all, nil
}

// The coders start no goroutines, and may be shared.
var (
	encoder = sync.OnceValues(func() (*zstd.Encoder, error) {
		return zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1))
	})
	chunkDecoder, largeDecoder = decoderOf(maxChunk), decoderOf(MaxSealed)
)

func decoderOf(limit uint64) func() (*zstd.Decoder, error) {
	return sync.OnceValues(func() (*zstd.Decoder, error) {
		return zstd.NewReader(nil, zstd.WithDecoderMaxMemory(limit), zstd.WithDecoderConcurrency(maxReads))
	})
}

// seal returns the file for the items of a chunk.
func seal(items []byte, to Recipients) ([]byte, error) {
	e, err := encoder()
	if err != nil {
		return nil, err
	}
	compressed := e.EncodeAll(items, make([]byte, 0, len(items)+1024))
	if len(to) == 0 {
		return compressed, nil
	}
	var file bytes.Buffer
	w, err := age.Encrypt(&file, to...)
	if err != nil {
		return nil, err
	}
	_, err = w.Write(compressed)
	err = errors.Join(err, w.Close())
	return file.Bytes(), err
}

// ErrOtherKey tells that none of the identities decrypts a file.
var ErrOtherKey = errors.New("it is encrypted for another key than that of --identity")

// unseal reverses seal. keys is empty if the file is not encrypted.
func unseal(file []byte, keys Identities, decoder func() (*zstd.Decoder, error)) ([]byte, error) {
	if len(keys) > 0 {
		r, err := age.Decrypt(bytes.NewReader(file), keys...)
		if other := new(age.NoIdentityMatchError); errors.As(err, &other) {
			return nil, ErrOtherKey
		}
		if err == nil {
			file, err = io.ReadAll(r)
		}
		if err != nil {
			return nil, fmt.Errorf("decrypt it: %w", err)
		}
	}
	d, err := decoder()
	if err != nil {
		return nil, err
	}
	return d.DecodeAll(file, nil)
}

// readChunk returns the items of a chunk after it has checked the file. There are none if b cannot be decrypted for lack of a key.
func (b *Backup) readChunk(ctx context.Context, i int) ([]byte, error) {
	name, want := path.Join(b.folder, chunkFile(i)), b.Chunks[i]
	file, err := b.bucket.Get(ctx, name, maxChunk)
	defer bucket.Recycle(file)
	var items []byte
	switch {
	case ctx.Err() != nil:
		return nil, client.ErrInterrupted
	case err != nil:
	case int64(len(file)) != want.Size:
		err = fmt.Errorf("it is damaged: it has %d bytes instead of %d", len(file), want.Size)
	case !b.checked.has(file, want.SHA256):
		err = errors.New("it is damaged: its checksum is wrong")
	case !b.Locked():
		items, err = unseal(file, b.keys, chunkDecoder)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", b.bucket.Path(name), err)
	}
	return items, nil
}

// chunk is the result of readChunk.
type chunk struct {
	items []byte
	err   error
}

// chunksFrom yields the chunks from an index on. It reads the next ones while the caller works.
func (b *Backup) chunksFrom(ctx context.Context, first int) iter.Seq2[int, chunk] {
	return func(yield func(int, chunk) bool) {
		ctx, cancel := context.WithCancel(ctx)
		var reading sync.WaitGroup
		defer reading.Wait()
		defer cancel()
		var reads []chan chunk
		for i := first; i < len(b.Chunks); i++ {
			for next := i + len(reads); next < min(i+maxReads, len(b.Chunks)); next++ {
				read := make(chan chunk, 1)
				reads = append(reads, read)
				reading.Go(func() {
					items, err := b.readChunk(ctx, next)
					read <- chunk{items, err}
				})
			}
			if c := <-reads[0]; !yield(i, c) || c.err != nil {
				return
			}
			reads = reads[1:]
		}
	}
}
