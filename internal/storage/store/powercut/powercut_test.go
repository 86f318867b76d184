package powercut_test

import (
	"errors"
	"io"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/quorddb/quord/internal/storage/store/powercut"
)

func closed(c io.Closer, err error) error {
	if err != nil {
		return err
	}
	return c.Close()
}

// A store links tables and reuses files in the background, while a test cuts its power.
func TestCutsBesideOtherWork(t *testing.T) {
	for name, work := range map[string]func(vfs.FS) error{
		"Link":          func(fs vfs.FS) error { return errors.Join(fs.Link("a", "b"), fs.Remove("b")) },
		"ReuseForWrite": func(fs vfs.FS) error { return errors.Join(closed(fs.ReuseForWrite("a", "b", "")), fs.Rename("b", "a")) },
		"Lock":          func(fs vfs.FS) error { return closed(fs.Lock("lock")) },
	} {
		t.Run(name, func(t *testing.T) {
			disk := powercut.New()
			err := closed(disk.Create("a", ""))
			ended := make(chan error, 1)
			go func() {
				for i := 0; i < 50_000 && err == nil; i++ {
					err = work(disk)
				}
				ended <- err
			}()
			cut := make(chan struct{})
			go func() {
				defer close(cut)
				for len(ended) == 0 {
					disk.CrashClone(vfs.CrashCloneCfg{})
				}
			}()
			select {
			case <-cut:
			case <-time.After(time.Minute):
				t.Fatal("the cut and the work wait for each other")
			}
			if err := <-ended; err != nil {
				t.Fatal(err)
			}
		})
	}
}
