package membership

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Process is one run of a node, from start to exit. A node counts its synced writes (writes followed by an fsync) in
// its data directory, over all processes.
type Process struct {
	// Boot identifies the process: the number of starts of the node, followed by BootBits random bits. A cloned
	// directory continues the same count of starts, and the random bits tell the two processes apart.
	Boot uint64
	// SyncedAtStart is the number of synced writes on disk when the process started. Synced is the number on disk now.
	SyncedAtStart, Synced uint64
}

// BootBits is the number of random bits in a Boot.
const BootBits = 20

// account summarises the processes of one node. Merging accounts is commutative, so members that have exchanged their
// accounts judge a process alike.
type account struct {
	// writer is the process with the highest reported count of synced writes. A process that wrote nothing is ignored.
	writer Process
	// others is the highest count reported by any other process that wrote something.
	others uint64
	// latest is the process with the highest Boot that a member has accepted. Its Synced is 0.
	latest Process
}

// accountOf returns the account of a node of which only one process is known.
func accountOf(p Process) account {
	a := account{latest: Process{Boot: p.Boot, SyncedAtStart: p.SyncedAtStart}}
	if p.Synced > p.SyncedAtStart {
		a.writer = p
	}
	return a
}

// merge combines two accounts of the same node.
func (a account) merge(b account) account {
	if b.latest.Boot > a.latest.Boot {
		a.latest = b.latest
	}
	if a.writer.Boot == b.writer.Boot {
		a.writer.Synced, a.others = max(a.writer.Synced, b.writer.Synced), max(a.others, b.others)
		return a
	}
	if b.writer.Synced > a.writer.Synced || b.writer.Synced == a.writer.Synced && b.writer.Boot > a.writer.Boot {
		a.writer, b.writer, a.others = b.writer, a.writer, b.others
	}
	a.others = max(a.others, b.writer.Synced)
	return a
}

// finding is the verdict about one process of a node.
type finding uint8

const (
	// sound: the process has every write that its node has reported.
	sound finding = iota
	// replaced: no write is missing, but another process of the same node was started later.
	replaced
	// outdated: the process lacks writes that its node has reported. It must never vote or acknowledge anything again.
	outdated
)

// check returns whether a process may act for its node. It compares counts: a process has the writes that were on its
// disk when it started, and its own. Writes that another process made beyond the former are missing.
func (a account) check(p Process) finding {
	switch {
	case a.reportedByOthers(p) > p.SyncedAtStart:
		return outdated
	case a.latest.Boot > p.Boot && a.latest.SyncedAtStart >= p.Synced:
		return replaced
	}
	return sound
}

// reportedByOthers returns the highest count reported by any process of the node other than p that wrote something.
func (a account) reportedByOthers(p Process) uint64 {
	if a.writer.Boot == p.Boot {
		return a.others
	}
	return a.writer.Synced
}

// reported returns the highest number of synced writes that the node is known to have had on disk.
func (a account) reported() uint64 { return max(a.writer.Synced, a.latest.SyncedAtStart) }

// regressed reports whether a process has fewer synced writes than it reported itself. That happens when a virtual
// machine is reset to a snapshot of its memory and disk. p.Synced must not be older than the account.
func (a account) regressed(p Process) bool {
	return a.writer.Boot == p.Boot && a.writer.Synced > p.Synced
}

// String formats the account for the log.
func (a account) String() string {
	return fmt.Sprintf("start %d has reported %d synced writes, others %d; the last one was start %d, with %d",
		a.writer.Boot>>BootBits, a.writer.Synced, a.others, a.latest.Boot>>BootBits, a.latest.SyncedAtStart)
}

// accountSize is the length of an encoded account: its six numbers in field order, 8 bytes each.
const accountSize = 6 * 8

// numbers returns the fields in the order of their encoding.
func (a *account) numbers() [accountSize / 8]*uint64 {
	return [...]*uint64{
		&a.writer.Boot, &a.writer.SyncedAtStart, &a.writer.Synced, &a.others, &a.latest.Boot, &a.latest.SyncedAtStart,
	}
}

func (a account) append(b []byte) []byte {
	for _, v := range a.numbers() {
		b = binary.BigEndian.AppendUint64(b, *v)
	}
	return b
}

func decodeAccount(b []byte) (a account, err error) {
	if len(b) != accountSize {
		return a, fmt.Errorf("an account of %d bytes, want %d: %w", len(b), accountSize, kv.ErrCorrupt)
	}
	for i, v := range a.numbers() {
		*v = binary.BigEndian.Uint64(b[8*i:])
	}
	return a, nil
}

func accountKey(id ident.NodeID) []byte { return append([]byte(accountPrefix), id[:]...) }

// loadAccounts reads the accounts in a store.
func loadAccounts(r kv.Reader) (map[ident.NodeID]account, error) {
	accounts := map[ident.NodeID]account{}
	lower := []byte(accountPrefix)
	var damaged error
	err := r.Scan(lower, []byte{lower[0], lower[1] + 1}, func(k, v []byte) bool {
		if len(k) != len(lower)+ident.Size {
			damaged = kv.ErrCorrupt
			return false
		}
		accounts[ident.NodeID(k[len(lower):])], damaged = decodeAccount(v)
		return damaged == nil
	})
	if err = errors.Join(err, damaged); err != nil {
		return nil, fmt.Errorf("read what is known of the processes of other nodes: %w", err)
	}
	return accounts, nil
}
