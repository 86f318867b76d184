package audit

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/quorddb/quord/internal/base/durable"
)

// output is the file or the stream of a log.
type output struct {
	w    io.Writer
	file *os.File // w if that is a regular file, or nil
	path string   // "" for a stream that the log does not own
	torn bool     // a stream has got a part of a line
}

// streamOutput returns the output for a stream such as standard output, which may be redirected to a file.
func streamOutput(w io.Writer) *output {
	o := &output{w: w}
	if f, ok := w.(*os.File); ok {
		if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
			o.file = f
		}
	}
	return o
}

// openOutput opens or creates the file of a log, and returns its last line. It removes an incomplete line after that one.
func openOutput(path string) (o *output, last Link, err error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return nil, Link{}, err
	}
	o = streamOutput(f)
	o.path = path
	if o.file == nil { // a pipe or a device
		return o, Link{}, nil
	}
	if err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); errors.Is(err, syscall.EWOULDBLOCK) {
		err = fmt.Errorf("another node writes to %s: each needs a file of its own", path)
	} else if last, err = lastLine(f); err == nil { // some file systems have no locks
		err = durable.Sync(filepath.Dir(path))
	}
	if err != nil {
		return nil, Link{}, errors.Join(err, f.Close())
	}
	return o, last, nil
}

// lastLine returns the last complete line of a file, and cuts off what a crash has left after it.
func lastLine(f *os.File) (Link, error) {
	size, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return Link{}, err
	}
	tail := make([]byte, min(size, 2*maxLine+maxQueued))
	if _, err := f.ReadAt(tail, size-int64(len(tail))); err != nil {
		return Link{}, err
	}
	end := bytes.LastIndexByte(tail, '\n') + 1
	rest := bytes.Trim(tail[end:], "\x00") // a file system may have stored the new size, and not the data
	var last Link
	ours := bytes.HasPrefix(rest, []byte(linePrefix)) || bytes.HasPrefix([]byte(linePrefix), rest)
	if end > 0 {
		text := tail[bytes.LastIndexByte(tail[:end-1], '\n')+1 : end-1]
		l, err := decodeLine(text)
		last, ours = linkOf(l.Serial, text), err == nil
	}
	if !ours {
		return Link{}, fmt.Errorf("%s does not end with a line of an audit log: move it away, or name another file", f.Name())
	}
	if end == len(tail) {
		return last, nil
	}
	return last, f.Truncate(size - int64(len(tail)-end))
}

// write appends lines, and with sync forces them to the disk. After an error a file has none of them.
func (o *output) write(lines []byte, sync bool) error {
	if o.file == nil {
		if o.torn {
			lines = append([]byte("\n"), lines...)
		}
		n, err := o.w.Write(lines)
		if n > 0 {
			o.torn = lines[n-1] != '\n'
		}
		return err
	}
	size, err := o.file.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	if _, err = o.file.Write(lines); err == nil && sync {
		err = o.file.Sync()
	}
	if err != nil {
		return errors.Join(err, o.file.Truncate(size))
	}
	return nil
}

// rotated reports whether the file has been renamed or removed.
func (o *output) rotated() bool {
	if o.file == nil || o.path == "" {
		return false
	}
	named, err := os.Stat(o.path)
	open, err2 := o.file.Stat()
	return errors.Is(err, fs.ErrNotExist) || err == nil && err2 == nil && !os.SameFile(named, open)
}

func (o *output) close() error {
	if f, ok := o.w.(*os.File); ok && o.path != "" {
		return f.Close()
	}
	return nil
}

// readHead returns the last signature that a file in the data directory records, or the zero Link if there is no such file.
func readHead(path string) (head Link, err error) {
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return Link{}, nil
	}
	if err == nil && json.Unmarshal(b, &head) != nil {
		err = fmt.Errorf("%s is damaged: move it away, and the log continues after the last line of its file", path)
	}
	return head, err
}

// writeHead replaces that file.
func writeHead(path string, head Link) error {
	return durable.Replace(path, durable.Draft, func(w io.Writer) error { return json.NewEncoder(w).Encode(head) })
}
