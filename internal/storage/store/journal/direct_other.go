//go:build !linux || portable

package journal

import "errors"

func canBypassCache(uintptr) bool { return false }

func bypassCache(uintptr, bool) error { return errors.ErrUnsupported }
