package day

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
)

// eachFile calls fn for the files below dir. It skips those that a running node deletes meanwhile.
func eachFile(dir string, fn func(path string, size int64)) {
	_ = filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error { // it returns only the errors of this function
		if err == nil && !info.IsDir() {
			fn(path, info.Size())
		}
		return nil
	})
}

func bytesIn(dir string) (sum int64) {
	eachFile(dir, func(_ string, size int64) { sum += size })
	return sum
}

// damageFile overwrites the middle of a table or blob file below dir, and returns its name. Each file is drawn in proportion to its size.
// The damage is too long for a parity, and long enough that random requests soon meet it.
func damageFile(dir string, random *rand.Rand) (string, error) {
	var drawn string
	var length, total int64
	eachFile(dir, func(path string, size int64) {
		if kind := filepath.Ext(path); kind != ".sst" && kind != ".blob" || size < mb {
			return
		}
		total += size
		if random.Int64N(total) < size {
			drawn, length = path, size
		}
	})
	if drawn == "" {
		return "", fmt.Errorf("%s has no table of 1 MB or more", dir)
	}
	f, err := os.OpenFile(drawn, os.O_WRONLY, 0)
	if err != nil {
		return "", err
	}
	_, err = f.WriteAt(bytes.Repeat([]byte{0xa5}, int(min(length/2, 4*mb))), length/4)
	return filepath.Base(drawn), errors.Join(err, f.Close())
}
