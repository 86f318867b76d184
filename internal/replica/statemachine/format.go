package statemachine

import (
	"encoding/binary"
	"fmt"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
)

// The format is part of a tablet's replicated state. The registry cannot decide how an entry is evaluated, because it reaches
// the replicas at different positions of their logs.

// Format returns the format by whose rules the next entry is evaluated. The system group has its own in the registry.
func (s *State) Format() format.Number { return max(s.raised, format.Oldest) }

// RaiseFormat sets the format of a tablet, unless it has a newer one. Apart from a SetFormat, it is only for a new tablet.
func (s *State) RaiseFormat(f format.Number) {
	if f > s.Format() && s.Partitioned() {
		s.raised = f
	}
}

// FormatCommands returns the commands of a SetFormat: one, whose argument is the number (4 bytes, big endian).
func FormatCommands(f format.Number) []request.Command {
	return []request.Command{request.NewCommand(binary.BigEndian.AppendUint32(nil, uint32(f)))}
}

// setFormat applies a SetFormat.
func (a *Applier) setFormat(e *Entry) error {
	if len(e.Commands) != 1 || len(e.Commands[0].Args) != 1 || len(e.Commands[0].Args[0]) != 4 {
		return ErrEntry
	}
	f := format.Number(binary.BigEndian.Uint32(e.Commands[0].Args[0]))
	if err := f.Check(); err != nil {
		return err
	}
	a.state.RaiseFormat(f)
	if m := &a.context; !m.remembers() { // a WATCH may precede this entry, and the deletions since then are not known
		m.Format = a.state.Format()
		for database := range uint8(record.Databases) {
			m.rememberUnlisted(database)
		}
	}
	return nil
}

// Needs returns the oldest format that has all the commands with their options.
func Needs(commands []request.Command) format.Number {
	needs := format.Oldest
	for i := range commands {
		if c := &commands[i]; c.Spec != nil {
			needs = max(needs, c.Needs())
			if role.IsMark(c.Attempt) { // an earlier format would take it for a superseded attempt
				needs = max(needs, format.StandbyRole.Since)
			}
			if len(commands) > 1 && c.Waits() { // also at the end: an earlier format may forget the result, and with it the element
				needs = max(needs, format.PopsAmongWrites.Since)
			}
		}
	}
	return needs
}

// CheckKnown returns an error that wraps format.ErrUnknown if a write has a command that a tablet of this version cannot
// evaluate. A leader proposes no such write. A replica that finds one in its log stops: if it applied an error instead,
// it would lose a write that a newer leader has acknowledged.
func CheckKnown(commands []request.Command) error {
	for i := range commands {
		c := &commands[i]
		if c.Spec == nil || c.Spec.Eval == nil {
			return format.Unknown(fmt.Sprintf("the command %.64q", c.Args[0]))
		}
		if err := c.CheckNested(); err != nil {
			return format.Unknown(fmt.Sprintf("a transaction (%v)", err))
		}
	}
	return nil
}

// Stop makes the replica stop with an error that wraps format.ErrUnknown. No entry since the last Flush takes effect.
func (m *ApplyContext) Stop(err error) { m.Tx.fail(err) }
