package archive

import (
	"encoding/binary"
	"fmt"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/redis/history"
)

// The causes of a file's commands are a field of its header, because earlier versions ignore such a field, but refuse a new kind of entry.
// So their restores and standbys still read the archive. Only a listing needs the causes.

// causeList collects the causes of the commands of one file.
type causeList struct {
	encoded []byte
	without uint64 // the commands since the latest one with a cause
}

// add adds the next command of the file.
func (l *causeList) add(cause history.Cause) {
	if cause == history.NoCause {
		l.without++
		return
	}
	l.encoded, l.without = append(binary.AppendUvarint(l.encoded, l.without), byte(cause)), 0
}

// setCauses gives the commands of a file the causes of an encoded causeList.
func (c *content) setCauses(encoded []byte) error {
	r := codec.NewReader(encoded)
	next, commands := c.transactions, []history.Command(nil)
	for len(r.Rest()) > 0 {
		without, cause := r.Uvarint(), history.Cause(r.Byte())
		for without >= uint64(len(commands)) && len(next) > 0 {
			without, commands, next = without-uint64(len(commands)), next[0].Commands, next[1:]
		}
		if r.Failed() || without >= uint64(len(commands)) {
			return fmt.Errorf("%w: its causes are malformed", errDamaged)
		}
		commands[without].Cause, commands = cause, commands[without+1:]
	}
	return nil
}

// loadCauses gives the commands of a file with all its entries their causes.
func (a *Archive) loadCauses(l *loaded) error {
	if len(l.Causes) == 0 {
		return nil
	}
	var keys backup.Identities
	if l.Encrypted {
		keys = a.keys
	}
	encoded, err := backup.Unseal(l.Causes, keys)
	if err == nil {
		err = l.setCauses(encoded)
	}
	if err != nil {
		return a.problem(l.file, err)
	}
	return nil
}
