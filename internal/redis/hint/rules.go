package hint

import (
	"bytes"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
)

// Kind is a class of commands with the same rule for merging; see eval.HintKind.
type Kind eval.HintKind

// The kinds. Only None cannot be a hint.
const (
	None           = Kind(0)
	Set            = Kind(eval.SetHint)
	Delete         = Kind(eval.DeleteHint)
	Increment      = Kind(eval.IncrementHint)
	Expire         = Kind(eval.ExpireHint)
	IncrementField = Kind(eval.IncrementFieldHint)
	SetFields      = Kind(eval.SetFieldsHint)
	EditMembers    = Kind(eval.EditMembersHint)
)

// KindOf returns the kind of a command, or None if it cannot be a hint. The key of a hint is its first argument after the name. The
// values of the arguments may still be invalid.
func KindOf(c *request.Command) Kind {
	if c.Spec == nil || !c.Spec.CheckArity(len(c.Args)) {
		return None
	}
	kind, n := Kind(c.Spec.Hint), len(c.Args)
	switch {
	case kind == Delete && n > 2, // other keys
		kind == Expire && n > 3, // a condition
		c.Spec.CopiesOption > 0 && n > c.Spec.CopiesOption,
		kind == SetFields && n%2 != 0,
		c.Spec.Name == "set" && !isLifetime(c.Args[3:]):
		return None
	}
	return kind
}

// isLifetime reports whether the options of a SET concern only its TTL.
func isLifetime(options [][]byte) bool {
	is := func(word string) bool { return bytes.EqualFold(options[0], []byte(word)) }
	switch len(options) {
	case 0:
		return true
	case 1:
		return is("keepttl")
	case 2:
		return is("ex") || is("px") || is("exat") || is("pxat")
	}
	return false
}

// FieldStep returns the distance between the fields or members among the arguments, which begin after the key. It is 0 for a kind that
// concerns the whole key.
func (k Kind) FieldStep() int {
	switch k {
	case IncrementField, SetFields:
		return 2
	case EditMembers:
		return 1
	}
	return 0
}

// Yields returns the stamps that each supersede a hint of this kind if they are later than it. Those of a field decide only about this
// field. A flush or an exchange of the database counts as record.KeyReplaced.
func (k Kind) Yields() (ofKey, ofField []record.Stamp) {
	r := &rules[k]
	return r.ofKey, r.ofField
}

// rules lets the increments and the added members of all sides survive, and of two values the later one.
var rules = [...]struct{ ofKey, ofField []record.Stamp }{
	Set:            {ofKey: []record.Stamp{record.KeyReplaced, record.KeyEdited}},
	Delete:         {ofKey: []record.Stamp{record.KeyReplaced, record.KeyEdited}},
	Increment:      {ofKey: []record.Stamp{record.KeyReplaced}},
	Expire:         {ofKey: []record.Stamp{record.KeyReplaced, record.TTLSet}},
	IncrementField: {ofKey: []record.Stamp{record.KeyReplaced}, ofField: []record.Stamp{record.FieldReplaced}},
	SetFields:      {ofKey: []record.Stamp{record.KeyReplaced}, ofField: []record.Stamp{record.FieldReplaced, record.FieldEdited}},
	EditMembers:    {ofKey: []record.Stamp{record.KeyReplaced}, ofField: []record.Stamp{record.FieldReplaced, record.FieldEdited}},
}

// KeepingTTL returns a command that stores the value of a hint of the kind Set, and leaves the TTL as it is. It stands in for a hint whose
// key got a TTL at a later time.
func KeepingTTL(set request.Command) request.Command {
	value := set.Args[2]
	if set.Spec.Name == "setex" || set.Spec.Name == "psetex" {
		value = set.Args[3]
	}
	c := request.NewCommand([]byte("set"), set.Args[1], value, []byte("keepttl"))
	c.Database = set.Database
	return c
}
