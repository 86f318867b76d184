package wire

import (
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/codec"
)

// BackupRead asks a node for a page of its snapshot of a tablet at a cut (package cut).
type BackupRead struct {
	Ticket uint64
	Backup uint64
	Tablet uint32
	Index  uint64
	// Cursor is an encoded parts.Cursor. Pattern selects the keys; the empty one matches all.
	Cursor, Pattern []byte
}

// BackupPage answers a BackupRead: with a Problem, or with the next cursor and items (package parts).
type BackupPage struct {
	Ticket        uint64
	Problem       string
	Cursor, Items []byte
}

// BackupNotice tells all members about the progress of a backup.
type BackupNotice struct {
	Backup uint64
	State  BackupState
	Tablet uint32 // with TabletCopied
}

// BackupState is the content of a BackupNotice.
type BackupState uint8

// The states of a backup.
const (
	BackupRuns BackupState = iota + 1
	TabletCopied
	BackupEnded
	// BackupInDoubt asks the nodes that have seen the end of the backup to repeat it.
	BackupInDoubt
)

func (*BackupRead) kind() Kind   { return KindBackupRead }
func (*BackupPage) kind() Kind   { return KindBackupPage }
func (*BackupNotice) kind() Kind { return KindBackupNotice }

func (m *BackupRead) append(b []byte) []byte {
	for _, v := range [...]uint64{m.Ticket, m.Backup, uint64(m.Tablet), m.Index} {
		b = binary.AppendUvarint(b, v)
	}
	return append(codec.AppendBlob(b, m.Cursor), m.Pattern...)
}

func (m *BackupPage) append(b []byte) []byte {
	b = codec.AppendBlob(binary.AppendUvarint(b, m.Ticket), []byte(m.Problem))
	return append(codec.AppendBlob(b, m.Cursor), m.Items...)
}

func (m *BackupNotice) append(b []byte) []byte {
	return binary.AppendUvarint(append(binary.AppendUvarint(b, m.Backup), byte(m.State)), uint64(m.Tablet))
}

func decodeBackup(kind Kind, r *codec.Reader) Message {
	switch kind {
	case KindBackupRead:
		return &BackupRead{Ticket: r.Uvarint(), Backup: r.Uvarint(), Tablet: r.Uvarint32(), Index: r.Uvarint(), Cursor: r.Blob(), Pattern: r.Rest()}
	case KindBackupPage:
		return &BackupPage{Ticket: r.Uvarint(), Problem: string(r.Blob()), Cursor: r.Blob(), Items: r.Rest()}
	}
	return &BackupNotice{Backup: r.Uvarint(), State: BackupState(r.Byte()), Tablet: r.Uvarint32()}
}
