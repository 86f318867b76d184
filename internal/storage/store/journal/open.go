package journal

import (
	"encoding/binary"
	"errors"
	"fmt"
	iofs "io/fs"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// ErrDamaged is wrapped by the error of Open if records are missing or do not form a sequence.
var ErrDamaged = errors.New("the journal is damaged")

const suffix = ".journal"

func (j *Journal) path(file uint64) string {
	return j.cfg.FS.PathJoin(j.cfg.Dir, fmt.Sprintf("%08d%s", file, suffix))
}

// Make creates the directory of a journal durably. Afterwards, Open returns an error if the directory is missing.
func Make(fs vfs.FS, dir string) error {
	if err := fs.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return SyncDir(fs, fs.PathDir(dir))
}

// Open opens the journal in cfg.Dir and calls replay for each record after the number after, in order. Each record is
// durable before its replay. Its payload is valid only during the call.
func Open(cfg Config, after uint64, replay func(number uint64, payload []byte) error) (*Journal, error) {
	j := &Journal{cfg: cfg, next: 1}
	if err := j.open(after, replay); err != nil {
		return nil, fmt.Errorf("journal %s: %w", cfg.Dir, err)
	}
	return j, nil
}

func (j *Journal) open(after uint64, replay func(uint64, []byte) error) error {
	files, err := j.list()
	if err != nil {
		return err
	}
	r := replayScan{after: after, replay: replay}
	begins, err := j.begins(files)
	if err != nil {
		return err
	}
	for i, file := range files {
		r.limit = begins[i]
		n, err := j.read(&r, file)
		if err != nil {
			return fmt.Errorf("%s: %w", j.path(file), err)
		}
		if n == 0 && i < len(files)-1 {
			j.spares = append(j.spares, file) // started, but without records
			continue
		}
		j.live = append(j.live, segment{file: file, first: r.last + 1 - n, bytes: r.bytes})
		j.next = file + 1
	}
	if lost := max(r.claimed, after); lost > r.last {
		return fmt.Errorf("%w: it ends at record %d, though all up to %d were, or may have been, durable: keep this directory, "+
			"and see doc/recovery.md", ErrDamaged, r.last, lost)
	}
	j.last, j.torn = r.last, r.torn == r.last+1
	j.durable.Store(r.last)
	j.release(after)
	slices.Sort(j.spares)
	return nil
}

// list returns the file numbers in ascending order.
func (j *Journal) list() (files []uint64, err error) {
	names, err := j.cfg.FS.List(j.cfg.Dir)
	if errors.Is(err, iofs.ErrNotExist) {
		return nil, fmt.Errorf("%w: its directory is gone: %w", ErrDamaged, err)
	}
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		digits, ok := strings.CutSuffix(name, suffix)
		if n, err := strconv.ParseUint(digits, 10, 63); ok && err == nil && n > 0 {
			files = append(files, n)
		}
	}
	slices.Sort(files)
	return files, nil
}

// begins returns for each file the number of the first record in the next one, or the largest number if none follows. From there on, the
// file has only records that were written before a crash, and are not part of the journal.
func (j *Journal) begins(files []uint64) ([]uint64, error) {
	limits, next := make([]uint64, len(files)), uint64(math.MaxUint64)
	for i, file := range slices.Backward(files) {
		limits[i] = next
		f, err := j.cfg.FS.Open(j.path(file))
		if err != nil {
			return nil, err
		}
		b := make([]byte, headerLen)
		// An unreadable header is damaged.
		if _, err := f.ReadAt(b, 0); err == nil && validHeader(b, file) {
			next = binary.LittleEndian.Uint64(b[firstAt:])
		}
		if err := f.Close(); err != nil {
			return nil, err
		}
	}
	return limits, nil
}

// SyncDir syncs a directory, which makes the names of its files durable.
func SyncDir(fs vfs.FS, dir string) error {
	d, err := fs.OpenDir(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// replayScan is the progress of Open.
type replayScan struct {
	after   uint64
	replay  func(uint64, []byte) error
	last    uint64 // number of the last record without a gap before it
	claimed uint64 // highest number that a record or a trailer claims to be durable
	torn    uint64 // number of the latest invalid record at the end of a file
	limit   uint64 // see begins
	bytes   int64  // size of the current file up to its last record
}

// read reads the records of a file, makes them durable, and then replays them. It returns their number.
func (j *Journal) read(r *replayScan, file uint64) (n uint64, err error) {
	b, bad, err := j.load(file)
	if err != nil {
		return 0, err
	}
	seed := seed(file, j.cfg.Secret)
	at, unsure, fresh := headerLen, 0, 0
	if validHeader(b, file) {
		for at < len(b) {
			rec, ok := decode(b[at:], seed)
			if !ok {
				next, ok := r.skip(b, at, seed)
				if !ok {
					r.checkEnd(b, at, bad)
					break
				}
				at = next
				continue
			}
			if err := r.follows(rec.number); err != nil {
				return n, err
			}
			if n > 0 && rec.durable > r.claimed {
				unsure = at
			}
			r.claimed = max(r.claimed, rec.durable)
			r.last = rec.number
			n++
			if rec.number > r.after && fresh == 0 {
				fresh = at
			}
			at += rec.size
		}
	}
	r.bytes = int64(at)
	r.findLater(b, at, seed)
	r.findTrailers(b, at, seed)
	if fresh == 0 {
		return n, nil
	}
	if err := j.harden(file, b[unsure:at], int64(unsure)); err != nil {
		return n, err
	}
	for fresh < at {
		rec, _ := decode(b[fresh:], seed) // it was valid before
		if err := r.replay(rec.number, rec.payload); err != nil {
			return n, fmt.Errorf("record %d: %w", rec.number, err)
		}
		fresh += rec.size
	}
	return n, nil
}

// follows returns an error if a record does not continue the sequence. Released records may be missing.
func (r *replayScan) follows(number uint64) error {
	if number == r.last+1 || number > r.last && number <= r.after+1 {
		return nil
	}
	return fmt.Errorf("%w: record %d follows record %d: if a copy was put over the data directory, move that directory away, "+
		"and put the copy back again", ErrDamaged, number, r.last)
}

// skip finds the next valid record after damage at offset at. It returns false if the damage may have affected records
// that were not released.
func (r *replayScan) skip(b []byte, at int, seed uint32) (next int, ok bool) {
	if r.last >= r.after {
		return 0, false
	}
	for at += alignment; at+recordHead <= len(b); at += alignment {
		number := binary.LittleEndian.Uint64(b[at+numberAt:])
		if number <= r.last || number > r.after+1 || number >= r.limit {
			continue // not a record that is searched for: skip the checksum
		}
		if _, ok := decode(b[at:], seed); ok {
			return at, true
		}
	}
	return 0, false
}

// checkEnd checks the end of the records in a file for unreadable parts. After a torn write, or no write at all, the
// bytes are readable. If they are not, a durable record may have been there, so it counts as lost.
func (r *replayScan) checkEnd(b []byte, at int, bad []span) {
	end := at + recordHead
	if end <= len(b) && binary.LittleEndian.Uint64(b[at+numberAt:]) == r.last+1 {
		r.torn = r.last + 1
		end = min(len(b), end+int(binary.LittleEndian.Uint32(b[at:])))
	}
	for _, s := range bad {
		if s.from < end && s.to > at {
			r.claimed = max(r.claimed, r.last+1)
		}
	}
}

// findLater searches the bytes behind the end of a file. If a valid record is there, it may prove that earlier records,
// which are missing, were durable.
func (r *replayScan) findLater(b []byte, at int, seed uint32) {
	end := at
	for at = (at + alignment - 1) / alignment * alignment; at+recordHead <= len(b); at += alignment {
		// Most of these bytes are zeros or belong to an earlier file, so check the plausibility before computing a
		// checksum. The number of a real record is limited by the space between it and the end.
		number, most := binary.LittleEndian.Uint64(b[at+numberAt:]), r.last+1+uint64(at-end)/recordHead
		if number <= r.last || number > most || binary.LittleEndian.Uint64(b[at+numberAt+8:]) >= number {
			continue
		}
		if rec, ok := decode(b[at:], seed); ok {
			r.claimed = max(r.claimed, rec.durable)
		}
	}
}

// harden makes a file durable before its replay. After the end of a process, its writes may still be only in the page
// cache, so harden syncs the file. After a failed sync, the kernel may consider pages clean that it has not written. So
// harden writes all records again that no later record proves to be durable.
func (j *Journal) harden(file uint64, unsure []byte, at int64) error {
	f, err := j.cfg.FS.OpenReadWrite(j.path(file), vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	if _, err = f.WriteAt(unsure, at); err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// numberOf returns the number of the first record in b.
func numberOf(b []byte) uint64 { return binary.LittleEndian.Uint64(b[numberAt:]) }
