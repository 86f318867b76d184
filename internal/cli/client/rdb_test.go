package client

import (
	"fmt"
	"strings"
	"testing"
)

// A transfer that ends early must not pass for a backup.
func FuzzCopyRDB(f *testing.F) {
	f.Add("-ERR no\r\n")
	f.Fuzz(func(t *testing.T, text string) {
		var file strings.Builder
		if err := copyRDB(&file, strings.NewReader(text)); err == nil && (file.Len() == 0 || !strings.Contains(text, "\n"+file.String())) {
			t.Errorf("%q gives the file %q", text, file.String())
		}
		file.Reset()
		reply := fmt.Sprintf("\n\n$%d\r\nR%s", len(text)+1, text)
		if err := copyRDB(&file, strings.NewReader(reply)); err != nil || file.String() != "R"+text {
			t.Errorf("%q gives the file %q: %v", reply, file.String(), err)
		}
		if copyRDB(&file, strings.NewReader(reply[:len(reply)-1])) == nil {
			t.Errorf("%q passes without its last byte", reply)
		}
	})
}
