//go:build !linux

package standalone

import "fmt"

// checkClosed would return nil if no process has a file open for writing, but only Linux tells.
func checkClosed(path string) error {
	return fmt.Errorf("the system does not tell whether a running Redis has %s open", path)
}
