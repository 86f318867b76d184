//go:build !linux || portable

package loop

import (
	"errors"
	"syscall"
	"time"
)

// poller does not exist here, so its methods are never called.
type poller struct{}

func newPoller() (*poller, error)                  { return nil, nil }
func (*poller) close()                             {}
func (*poller) add(int) error                      { return errors.ErrUnsupported }
func (*poller) closeSocket(int) error              { return errors.ErrUnsupported }
func (*poller) interrupt()                         {}
func (*poller) poll() []event                      { return nil }
func (*poller) wait(time.Duration) ([]event, bool) { return nil, false }
func (*poller) park() []event                      { return nil }
func duplicate(syscall.Conn) (int, error)          { return 0, errors.ErrUnsupported }
