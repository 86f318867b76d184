package quota

import (
	"encoding/binary"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eval"
)

// Set is a set of keyspaces, by their positions in a list. No list is longer than slot.MaxKept.
type Set uint64

// Marks tell for each key whether its keyspace is marked. The methods must not be called for nil, which marks none.
type Marks struct {
	keyspaces []slot.Keyspace // the marked ones, and those that take keys from them; the most specific first
	marked    Set
}

// Mark returns the marks for some of all keyspaces with limits, which are in the order of slot.Keyspace.Compare.
func Mark(all []slot.Keyspace, marked Set) *Marks {
	if marked == 0 {
		return nil
	}
	m := new(Marks)
	for i, k := range all {
		needed := false
		for j := i; j < len(all) && !needed; j++ {
			needed = marked>>j&1 != 0 && k.Overlaps(all[j])
		}
		if needed {
			m.marked |= marked >> i & 1 << len(m.keyspaces)
			m.keyspaces = append(m.keyspaces, k)
		}
	}
	return m
}

// none is the position of no marked keyspace.
const none = -1

// of returns the position of a key's keyspace if that is marked.
func (m *Marks) of(database uint8, key []byte) int {
	for i := range m.keyspaces {
		if m.keyspaces[i].Holds(database, key) {
			if m.marked>>i&1 == 0 {
				break
			}
			return i
		}
	}
	return none
}

// Has reports whether a key belongs to a marked keyspace.
func (m *Marks) Has(database uint8, key []byte) bool { return m.of(database, key) != none }

// changedBy returns the marked keyspaces whose keys a command may change, and those of them that may grow. A command that moves data
// within a keyspace does not make it grow, so the workers of a full queue can go on.
func (m *Marks) changedBy(s *eval.Spec, database uint8, args [][]byte) (changed, grown Set) {
	if s.Flags&eval.Write == 0 || !s.CheckArity(len(args)) {
		return 0, 0
	}
	var source Set // the keyspace that the data comes from
	moves := s.OtherKeyFlags != "" && strings.HasSuffix(s.KeyFlags, "delete") || s.Destination != nil && s.Flags&eval.DenyOOM == 0
	note := func(at int) {
		switch k := m.setOf(database, args[at]); {
		case k == 0 || strings.HasPrefix(s.FlagsOfKey(args, at), "RO"):
		case moves && at == s.First:
			source = k
		default:
			changed |= k
		}
	}
	for i, last, step := s.KeyRange(args); i <= last; i += step {
		note(i)
	}
	if target := s.TargetOf(args); target > 0 {
		note(target)
	}
	if s.Destination != nil {
		if other, key, ok := s.Destination(args); ok {
			changed = m.setOf(other, key)
		}
	}
	if moves || s.Flags&eval.DenyOOM != 0 {
		grown = changed &^ source
	}
	return changed | source, grown
}

func (m *Marks) setOf(database uint8, key []byte) Set {
	if i := m.of(database, key); i != none {
		return 1 << i
	}
	return 0
}

// grownBy returns the marked keyspaces that a command or a transaction may make grow, apart from its scripts.
func (m *Marks) grownBy(c *eval.Command) (all Set) {
	c.Each(func(s *eval.Spec, database uint8, args [][]byte) {
		_, grown := m.changedBy(s, database, args)
		all |= grown
	})
	return all
}

// Refusal returns the error for a command or a transaction that would add to a marked keyspace, or "". Scripts need a Guard.
func (m *Marks) Refusal(c *eval.Command) string { return m.refusal(m.grownBy(c)) }

func (m *Marks) refusal(grown Set) string {
	for i, k := range m.keyspaces {
		if grown>>i&1 == 0 {
			continue
		}
		name := k.String()
		if k.Prefix != "" { // which characters are printable depends on the version of Go
			name = "prefix " + strconv.QuoteToASCII(k.Prefix)
		}
		return "OOM command not allowed when used memory > 'maxmemory' of " + name + "."
	}
	return ""
}

// MayGrow reports whether a command would add to a marked keyspace, or has a script that names one of its keys and may write.
func (m *Marks) MayGrow(c *eval.Command) bool {
	grows := m.grownBy(c) != 0
	c.Each(func(s *eval.Spec, database uint8, args [][]byte) {
		if !grows && s.IsScript() && s.IsWrite() {
			grows = !s.EachKey(database, args, func(database uint8, key []byte) bool { return !m.Has(database, key) })
		}
	})
	return grows
}

// Guard decides about the commands of one script. The zero value allows all.
type Guard struct {
	// Full are the keyspaces without room.
	Full    *Marks
	wrote   bool
	changed Set
}

// Check returns the error for the script's next command, or "". As in Redis, a script that has changed a full keyspace goes on, so
// that it does not stop in the middle. undo is set if the script has changed only other keys: it has to end without effects.
func (g *Guard) Check(s *eval.Spec, database uint8, args [][]byte) (problem string, undo bool) {
	if g.Full == nil {
		return "", false
	}
	changed, grown := g.Full.changedBy(s, database, args)
	if problem = g.Full.refusal(grown &^ g.changed); problem != "" {
		return problem, g.wrote
	}
	g.wrote, g.changed = g.wrote || s.Flags&eval.Write != 0, g.changed|changed
	return "", false
}

// Append appends the encoded marks.
func (m *Marks) Append(dst []byte) []byte {
	return binary.AppendUvarint(slot.AppendKept(dst, m.keyspaces), uint64(m.marked))
}

// DecodeMarks decodes the output of Append. The caller checks r for a failure.
func DecodeMarks(r *codec.Reader) *Marks {
	m := &Marks{keyspaces: slot.DecodeKept(r)}
	if m.marked = Set(r.Uvarint()); m.marked == 0 || m.marked>>len(m.keyspaces) != 0 {
		r.Fail()
	}
	return m
}
