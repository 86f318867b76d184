//go:build !linux

package slowdisk

import (
	"errors"
	"sync/atomic"
	"time"
)

const imageName = ""

// image cannot be served: only Linux has loop devices.
type image struct{ reads, readBytes atomic.Int64 }

func serve(string, string, time.Duration) (*image, error) { return nil, errors.ErrUnsupported }

func (*image) close() error { return nil }

// Rate is like that for Linux.
func (*Disk) Rate(int, time.Duration) (float64, error) { return 0, errors.ErrUnsupported }
