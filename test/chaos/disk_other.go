//go:build !linux

package main

import (
	"errors"
	"os"
)

func mountTmpfs(string, int) error { return errors.ErrUnsupported }

func allocate(*os.File, int64, int64) error { return errors.ErrUnsupported }
