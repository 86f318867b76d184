package standalone

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// checkClosed returns nil if no process has a file open for writing. Only then does the kernel grant a read lease, also across
// containers. The lease ends with the call.
func checkClosed(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_RDLCK)
	switch {
	case errors.Is(err, unix.EAGAIN):
		return fmt.Errorf("a running Redis may have %s open", path)
	case err != nil:
		return fmt.Errorf("the system does not tell whether a running Redis has %s open (%w)", path, err)
	}
	return nil
}
