package redisfile

import (
	"bufio"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// From version 9.2 on, Valkey may compress a whole RDB file (rdbcompression lz4). The file is then
//
//	"VCS"  version (1)  number of the codec  0  kind of the content (1: an RDB file)  a frame of the codec
//
// The frame's own first bytes name the codec too.
const (
	envelopeMagic = "VCS"
	envelopeSize  = 7
	lz4Magic      = "\x04\x22\x4d\x18"
	zstdMagic     = "\x28\xb5\x2f\xfd"
	// maxWindow bounds the memory for a frame of zstd. It is the default bound of the reference decoder.
	maxWindow = 128 << 20
)

// unwrapped returns a reader of the RDB file in an envelope of Valkey, or r if it begins with none.
func unwrapped(r *bufio.Reader) (*bufio.Reader, error) {
	b, _ := r.Peek(envelopeSize + len(lz4Magic)) // the next read repeats an error
	if len(b) < envelopeSize+len(lz4Magic) || string(b[:len(envelopeMagic)]) != envelopeMagic {
		return r, nil
	}
	frame := string(b[envelopeSize:])
	if b[3] != 1 || b[5] != 0 || b[6] != 1 || frame != lz4Magic && frame != zstdMagic {
		return nil, fmt.Errorf("the file has a compression of Valkey that Quord does not know (version %d, codec %d): "+
			"save it with `rdbcompression no`", b[3], b[4])
	}
	_, err := r.Discard(envelopeSize)
	var content io.Reader
	if frame == lz4Magic {
		content = lz4.NewReader(r)
	} else { // this decoder has no goroutines, so it needs no Close
		content, err = zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindow))
	}
	return bufio.NewReaderSize(&stickyReader{r: content}, r.Size()), err
}

// stickyReader repeats its first error. A caller may ignore that of a Peek, and a wrong checksum must still fail the file.
type stickyReader struct {
	r   io.Reader
	err error
}

func (s *stickyReader) Read(b []byte) (n int, _ error) {
	if s.err == nil {
		n, s.err = s.r.Read(b)
	}
	return n, s.err
}
