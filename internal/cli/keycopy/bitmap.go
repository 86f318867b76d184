package keycopy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// A string that is too long for SET is copied as the commands that build it. A SETBIT gives it its length, and each SETRANGE some bytes.
// Zeros are left out.

// Bitmap is the Type of such a string. Servers call it a String.
const Bitmap Type = "bitmap"

const setBit, setRange = "SETBIT", "SETRANGE"

// These are sizes in bytes.
const (
	// usualValue and longestValue are the default and the maximum of --max-value.
	usualValue, longestValue = 32 << 20, 48 << 20
	// A SETRANGE has up to maxRun bytes. It ends before a block that needs no change.
	block, maxRun = 256, 64 << 10
	// bitmapPart is the size from which a part is full. Each part is stored by one transaction.
	bitmapPart = 256 << 10
)

// onServer returns the reply to TYPE.
func (t Type) onServer() Type {
	if t == Bitmap {
		return String
	}
	return t
}

// BitmapBuilder turns the bytes of a string into the parts of a Bitmap.
type BitmapBuilder struct {
	// Yield takes the Build of each part. Its error is returned by Add and Flush.
	Yield func(build [][]string) error

	build [][]string
	bytes int
}

// Extend adds the command that makes a shorter string this long.
func (b *BitmapBuilder) Extend(length int) {
	b.build = append(b.build, []string{setBit, lastBit(length), "0"})
}

func lastBit(length int) string { return strconv.FormatInt(8*int64(length)-1, 10) }

// Add adds the commands that turn the old bytes at an offset into the wanted ones. Zeros follow the old bytes.
func (b *BitmapBuilder) Add(offset int, old, wanted string) error {
	same := func(from, to int) bool {
		had, want := old[min(from, len(old)):min(to, len(old))], wanted[from:to]
		return want[:len(had)] == had && strings.Count(want[len(had):], "\x00") == len(want)-len(had)
	}
	next := func(at int) int { return min(at+block, len(wanted)) }
	for at := 0; at < len(wanted); {
		from := at
		for at < len(wanted) && at-from < maxRun && !same(at, next(at)) {
			at = next(at)
		}
		if at == from {
			at = next(at)
			continue
		}
		to := at
		for same(from, from+1) {
			from++
		}
		for same(to-1, to) {
			to--
		}
		if err := b.addRun(offset+from, wanted[from:to]); err != nil {
			return err
		}
	}
	return nil
}

func (b *BitmapBuilder) addRun(offset int, run string) error {
	b.build = append(b.build, []string{setRange, strconv.Itoa(offset), strings.Clone(run)}) // the clone frees the zeros around it
	b.bytes += len(run) + 4*wordBytes
	if b.bytes < bitmapPart {
		return nil
	}
	return b.Flush()
}

// Flush passes on the commands that are left.
func (b *BitmapBuilder) Flush() error {
	build := b.build
	if len(build) == 0 {
		return nil
	}
	b.build, b.bytes = nil, 0
	return b.Yield(build)
}

// RunOf returns the bytes that a command of a Bitmap writes, and their offset. For the SETBIT they are empty, and lie at the end of the string.
func RunOf(words []string) (offset int, run string) {
	n, _ := strconv.ParseInt(words[1], 10, 64) // the server refuses a command that is malformed
	if words[0] == setBit {
		return int(n/8 + 1), ""
	}
	return int(n), words[len(words)-1]
}

// writeBitmap stores a part of a Bitmap, or a string that is better sent as one. It returns false for any other key.
func (w *Writer) writeBitmap(ctx context.Context, k *Key) (written bool, err error) {
	if k.Type == Bitmap && k.Build != nil {
		w.addBitmap(w.staged(k, false))
		return true, w.flushFull(ctx)
	}
	if k.Type != String || len(k.Elements[0]) <= maxBytes {
		return false, nil
	}
	if whole, err := w.sendsWhole(ctx, k); whole || err != nil {
		return err != nil, err
	}
	part := *w.staged(k, !isNearlyEmpty(k.Elements[0]))
	b := BitmapBuilder{Yield: func(build [][]string) error {
		if w.skip {
			return nil
		}
		part.Build = build
		w.addBitmap(&part)
		part.More = true
		return w.flushFull(ctx)
	}}
	b.Extend(len(k.Elements[0]))
	if err := b.Add(0, "", k.Elements[0]); err != nil {
		return true, err
	}
	return true, b.Flush()
}

// sendsWhole reports whether a long string is stored by SET, which replaces the key at once, and needs no right to the commands on bits.
func (w *Writer) sendsWhole(ctx context.Context, k *Key) (bool, error) {
	ask := func(ctx context.Context, commands [][]any) ([]any, error) {
		replies, err := w.Ask(ctx, w.database, commands)
		return append(replies, nil), err // a dry run gives no replies
	}
	if fits, err := fitsSet(ctx, ask, k); err != nil || !fits || !isNearlyEmpty(k.Elements[0]) {
		return fits, err
	}
	replies, err := ask(ctx, [][]any{{setBit, k.Name, -1, 0}, {setRange, k.Name, -1, ""}}) // they fail in any case, but rights are checked first
	return slices.ContainsFunc(replies, func(reply any) bool {
		refusal := problem(reply)
		return refusal != nil && codeOf(refusal) == "NOPERM"
	}), err
}

// fitsSet reports whether a server takes a string as one argument.
func fitsSet(ctx context.Context, ask Ask, k *Key) (bool, error) {
	length := int64(len(k.Elements[0]))
	if length <= usualValue || length > longestValue {
		return length <= usualValue, nil
	}
	if most, err := maxValue(ctx, ask); err != nil || most > 0 {
		return length <= most, err
	}
	replies, err := ask(ctx, [][]any{{"SET", k.Name, k.Elements[0], "NX", "XX"}}) // it fails in any case, but the length is checked first
	if err != nil {
		return false, err
	}
	refusal := problem(replies[0])
	return refusal == nil || !strings.Contains(refusal.Error(), "--max-value"), nil
}

// isNearlyEmpty reports whether a long string is a Bitmap of a single part. That replaces a key at once like SET, and saves the target the zeros.
func isNearlyEmpty(value string) bool {
	b := BitmapBuilder{Yield: func([][]string) error { return ErrSkip }}
	return b.Add(0, "", value) == nil
}

// addBitmap adds the commands that store a part of a Bitmap.
func (w *Writer) addBitmap(k *Key) {
	w.send(k, "MULTI")
	w.checkStaged(k)
	switch {
	case !k.More:
		w.send(k, "DEL", k.Name)
	case k.ExpiresAt > 0: // if the key has expired by now, SETRANGE alone would be refused
		offset, run := RunOf(k.Build[len(k.Build)-1])
		w.send(k, "BITFIELD", k.Name, "INCRBY", "u1", lastBit(offset+len(run)), 0)
	}
	for _, words := range k.Build {
		w.bytes += len(k.Name) + len(words[len(words)-1]) + len(words)*wordBytes
		w.send(k, k.build(words)...)
	}
	if k.ExpiresAt > 0 {
		w.send(k, "PEXPIREAT", k.Name, k.ExpiresAt)
	}
	w.send(k, "EXEC")
}

// ErrOldFormat is wrapped by the reason for which a cluster of an older format refuses a Bitmap.
var ErrOldFormat = errors.New("the format of the target must be raised for such a bitmap: upgrade its nodes, and run `quord set format 6`")

// explainBitmap adds ErrOldFormat to a refusal that it explains. Only formats before 6 bound an offset by --max-value.
func explainBitmap(refusal error) error {
	if text := refusal.Error(); strings.HasPrefix(text, "ERR bit offset") && strings.Contains(text, "--max-value") {
		return fmt.Errorf("%w: %w", refusal, ErrOldFormat)
	}
	return refusal
}
