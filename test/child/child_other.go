//go:build !linux

package child

import "syscall"

// Attr returns the attributes of an ordinary child.
func Attr() *syscall.SysProcAttr { return &syscall.SysProcAttr{} }
