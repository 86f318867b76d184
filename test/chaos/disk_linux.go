package main

import (
	"fmt"
	"os"
	"syscall"
)

func mountTmpfs(dir string, size int) error {
	return syscall.Mount("none", dir, "tmpfs", 0, fmt.Sprintf("size=%d", size))
}

func allocate(f *os.File, offset, size int64) error {
	return syscall.Fallocate(int(f.Fd()), 0, offset, size)
}
