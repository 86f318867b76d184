package keycopy

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
)

// measureStrings asks for the lengths of the strings, and makes each long one a Bitmap. MEMORY USAGE of Quord leaves out their zeros.
func (r *Reader) measureStrings(ctx context.Context, all []found) error {
	var measured []*found
	var commands [][]any
	for i := range all {
		if f := &all[i]; f.key.Type == String {
			measured, commands = append(measured, f), append(commands, []any{"STRLEN", f.key.Name})
		}
	}
	if len(commands) == 0 {
		return nil
	}
	replies, err := r.Ask(ctx, commands)
	if err != nil {
		return err
	}
	for i, f := range measured {
		if err := problem(replies[i]); err != nil && !isUnavailable(err) && !isWrongType(err) {
			return fmt.Errorf("key %q: answer to STRLEN: %w", f.key.Name, err)
		}
		length, _ := replies[i].(int64) // without an answer, GET reads the string
		whole, err := r.isValue(ctx, length)
		if err != nil {
			return err
		}
		f.bytes = max(f.bytes, length)
		if !whole {
			f.key.Type = Bitmap
		}
	}
	return nil
}

// isValue reports whether a string of some length is read by GET. That holds for all that SET can store in a cluster, so these are
// read at one moment, and are one line of an export. A server that does not tell its bound counts as one with the highest.
func (r *Reader) isValue(ctx context.Context, length int64) (bool, error) {
	if length <= usualValue || length > longestValue || r.NoLongGet {
		return length <= usualValue, nil
	}
	ask := r.Target
	if ask == nil {
		ask = r.Ask
	}
	most, err := maxValue(ctx, ask)
	return most == 0 || length <= most, err
}

// maxValue returns the length of the longest argument that a server takes, or 0 if it lacks CONFIG GET or forbids it.
func maxValue(ctx context.Context, ask Ask) (int64, error) {
	replies, err := ask(ctx, [][]any{{"CONFIG", "GET", "proto-max-bulk-len"}})
	if err != nil {
		return 0, err
	}
	pair, _ := texts(replies[0]) // an error reply has no texts
	if len(pair) != 2 {
		return 0, nil
	}
	most, _ := strconv.ParseInt(pair[1], 10, 64) // another text gives 0
	return most, nil
}

// isTooLongForGet reports whether Quord refuses a GET because the string is a long bitmap. It may have grown since it was measured.
func isTooLongForGet(err error) bool {
	return isRefusal(err) && strings.HasSuffix(err.Error(), "with GETRANGE")
}

// A bitmapReader reads between minWindow and maxWindow bytes at once. It reads more while it finds bits close to each other.
const minWindow, maxWindow = 16 << 10, 1 << 20

// bitmapReader reads a string from its beginning to its end, and steps over zeros. The zero value reads an empty string.
type bitmapReader struct {
	streamReader
	length int
	next   int // only zeros lie between the bytes that were read and this offset
}

func (r *Reader) openBitmap(ctx context.Context, k *Key) (b *bitmapReader, err error) {
	b = &bitmapReader{streamReader: streamReader{ask: r.ask, key: *k}}
	b.length, err = b.number(ctx, "STRLEN", k.Name)
	return b, err
}

func (b *bitmapReader) number(ctx context.Context, command ...any) (int, error) {
	reply, err := b.do(ctx, command...)
	n, ok := reply.(int64)
	if err == nil && !ok {
		err = fmt.Errorf("key %q: answer to %v: %w", b.key.Name, command[0], errUnexpected)
	}
	return int(n), err
}

// ahead returns the offset of the next byte that may differ from zero.
func (b *bitmapReader) ahead() int {
	if b.next >= b.length {
		return math.MaxInt
	}
	return b.next
}

// read returns the bytes [from, to). It may leave out zeros at their end.
func (b *bitmapReader) read(ctx context.Context, from, to int) (string, error) {
	if b.ahead() >= to {
		return "", nil
	}
	to = min(to, b.length)
	reply, err := b.do(ctx, "GETRANGE", b.key.Name, from, to-1)
	if err != nil {
		return "", err
	}
	text, _ := reply.(string)
	if len(text) != to-from {
		return "", errGone
	}
	bit, err := b.number(ctx, "BITPOS", b.key.Name, 1, to)
	switch {
	case isUnavailable(errors.Unwrap(err)):
		b.next, err = to, nil
	case bit < 0:
		b.next = b.length
	default:
		b.next = max(bit/8, to)
	}
	return text, err
}

// addDifferences adds the commands that turn an old string, which is not longer, into this one. The error is errGone if one of them
// has become shorter, because it was deleted or replaced.
func (b *bitmapReader) addDifferences(ctx context.Context, old *bitmapReader, out *BitmapBuilder) error {
	if old.length < b.length {
		out.Extend(b.length)
	}
	for at, window := 0, minWindow; at < b.length; {
		end := min(at+window, b.length)
		wanted, err := b.read(ctx, at, end)
		if err != nil {
			return err
		}
		had, err := old.read(ctx, at, end)
		if err != nil {
			return err
		}
		if wanted == "" {
			wanted = string(make([]byte, len(had)))
		}
		if err := out.Add(at, had, wanted); err != nil {
			return err
		}
		at, window = min(b.ahead(), old.ahead()), min(2*window, maxWindow)
		if at-end > minWindow {
			window = minWindow
		}
	}
	length, err := b.number(ctx, "STRLEN", b.key.Name) // BITPOS takes a deleted key for zeros
	switch {
	case err != nil:
		return err
	case length < b.length || length == 0:
		return errGone
	}
	return out.Flush()
}

// readBitmap calls yield for the parts of a Bitmap. changed is true if the key has to be read again.
func (r *Reader) readBitmap(ctx context.Context, f *found, yield func(*Key) error) (changed bool, err error) {
	b, err := r.openBitmap(ctx, &f.key)
	if err == nil {
		b.key.Partial, b.yield = true, yield
		err = b.addDifferences(ctx, new(bitmapReader), &BitmapBuilder{Yield: func(build [][]string) error { return b.part(ctx, build) }})
	}
	if errors.Is(err, errGone) || errors.Is(err, ErrSkip) {
		return errors.Is(err, errGone), nil
	}
	return false, err
}

// mergeBitmap reads a string from both servers at the same time, and writes only the differences. It returns false if the string has to be
// written as a whole, because no command makes one shorter.
func (d *Differ) mergeBitmap(ctx context.Context, k *Key) (bool, error) {
	from, errFrom := d.From.openBitmap(ctx, k)
	to, errTo := d.To.openBitmap(ctx, k)
	err := errors.Join(errFrom, errTo)
	if err == nil && to.length > from.length {
		return false, nil
	}
	if err == nil {
		err = from.addDifferences(ctx, to, &BitmapBuilder{Yield: func(build [][]string) error {
			d.large.changed = true
			return d.Writer.Write(ctx, &Key{Database: k.Database, Name: k.Name, Type: Bitmap, ExpiresAt: k.ExpiresAt, Build: build, More: true})
		}})
	}
	if errors.Is(err, errGone) {
		return false, nil
	}
	return err == nil, err
}
