//go:build !linux

package store

import "github.com/cockroachdb/pebble/v2/vfs"

// yielding returns fs: only Linux tells whether a read would wait.
func yielding(fs vfs.FS) vfs.FS { return fs }
