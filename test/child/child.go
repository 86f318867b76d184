// Package child has the attributes of the processes that tests start. On Linux such a process is killed when the test dies, so
// that a panic or a timeout leaves no server behind. Other systems cannot do that.
package child

import "syscall"

// GroupAttr is like Attr, but gives the child its own process group, which the Ctrl-C of the terminal does not reach.
func GroupAttr() *syscall.SysProcAttr {
	attr := Attr()
	attr.Setpgid = true
	return attr
}
