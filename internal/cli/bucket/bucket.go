// Package bucket stores named files in a directory or in S3 storage, for backups.
//
// A file is written at once and never changed. Names are relative, with slashes. Several goroutines may use a Bucket.
package bucket

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
)

var (
	// ErrAbsent is returned by Get if there is no such file. Callers delete backups because of it, so it needs proof.
	ErrAbsent = errors.New("the file is missing")
	// ErrCold is returned by Get for a file that the provider has moved to storage from which it cannot be read.
	ErrCold = errors.New("the file is in cold storage, such as Glacier: have the provider restore it")
	// ErrTooLarge is returned by Get for a file beyond its limit.
	ErrTooLarge = errors.New("the file is too large")
	// ErrCredentials is returned when no retry helps. A command ends with it, so that its supervisor can start it with new ones.
	ErrCredentials = errors.New("the storage no longer accepts the credentials")
)

// MaxRequests is the number of requests at a time for which a bucket keeps its connections.
const MaxRequests = 128

// Bucket is a place for files.
type Bucket interface {
	// Put stores a file. Readers see all of it or nothing, and it is durable when Put returns.
	Put(ctx context.Context, name string, data []byte) error
	// Get returns a file. It is an error if it has more than limit bytes.
	Get(ctx context.Context, name string, limit int64) ([]byte, error)
	// List returns the names of the files and folders in a folder, without the folder. "" is the top.
	List(ctx context.Context, folder string) ([]string, error)
	// ListAfter returns the files at any depth in a folder whose paths sort after one. The paths lack the folder, which need not exist.
	// S3 storage takes one request for up to a thousand, however many others there are. Some providers answer errors.ErrUnsupported.
	ListAfter(ctx context.Context, folder, after string) ([]string, error)
	// Delete deletes a file if it exists. A folder disappears with its last file.
	Delete(ctx context.Context, name string) error
	// Path returns the path or the URL of a file or a folder.
	Path(name string) string
}

// Open returns the bucket at a path, or at a URL s3://bucket/prefix. It does not access it. variable returns environment variables.
func Open(place string, variable func(name string) string) (Bucket, error) {
	scheme, rest, isURL := strings.Cut(place, "://")
	switch {
	case place == "" || place == "-":
		return nil, fmt.Errorf("%q: want a directory, or s3://bucket/prefix", place)
	case !isURL:
		return Dir(place), nil
	case scheme != "s3":
		return nil, fmt.Errorf("a URL that begins with %.20q: want a directory, or s3://bucket/prefix", scheme+"://")
	}
	return openS3(rest, variable)
}

func readAtMost(r io.Reader, size, limit int64) ([]byte, error) {
	if size < 0 {
		return nil, errors.New("the storage does not tell the size of the file")
	}
	if size > limit {
		return nil, fmt.Errorf("%w: it has %d bytes, want at most %d", ErrTooLarge, size, limit)
	}
	var data []byte
	if spare, ok := recycled.Get().(*[]byte); ok && int64(cap(*spare)) >= size && int64(cap(*spare)) <= 2*size {
		data = (*spare)[:size]
	} else {
		data = make([]byte, size, size+size/64) // the next file may be a little longer
	}
	_, err := io.ReadFull(r, data)
	return data, err
}

var recycled sync.Pool // of *[]byte

// Recycle lets a later Get use the memory of a file, which the caller no longer uses.
func Recycle(file []byte) { recycled.Put(&file) }
