//go:build !linux || portable

package loop

import "errors"

// Disk does not exist here.
type Disk struct{}

// NewDisk returns nil.
func (*Task) NewDisk() *Disk { return nil }

// Close does nothing.
func (*Disk) Close() {}

// WriteDurably writes nothing.
func (*Disk) WriteDurably(uintptr, []byte, int64) error { return errors.ErrUnsupported }
