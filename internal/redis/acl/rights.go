package acl

import "slices"

// Rights are the commands, keys, channels and databases that a user may use.
type Rights struct {
	// Selectors has at least one element. The first one is made of the rules outside of parentheses.
	Selectors []Selector

	all, restrictsDatabases bool
	text                    string
}

// Needs are the rights that one command needs.
type Needs struct {
	// Command is the command's number in the Table, and First its first argument.
	Command int
	First   []byte
	Keys    []Key
	// Prefixes is set if the command uses all keys that begin with the names in Keys.
	Prefixes bool
	// Channels are patterns of PSUBSCRIBE if Patterns is set.
	Channels [][]byte
	Patterns bool
	// Databases may be left out unless the rights restrict them.
	Databases []Database
}

// Database is a database that a command uses. Name is the argument that stands for it in an error.
type Database struct {
	Number uint8
	Name   []byte
}

// Key is a key that a command uses. With the access ReadAll, Name is the option that needs this right.
type Key struct {
	Name   []byte
	Access Access
}

// Reason is the kind of right that a user lacks. Of several selectors, the one with the highest reason has come closest.
type Reason uint8

// The reasons.
const (
	Allowed Reason = iota
	NoDatabase
	NoCommand
	NoKey
	NoChannel
)

// String returns the word for the reason in ACL LOG.
func (r Reason) String() string { return [...]string{"", "database", "command", "key", "channel"}[r] }

// Check returns Allowed if one selector meets all needs. Otherwise at is the position of the refused database, key or channel.
func (r *Rights) Check(n *Needs) (reason Reason, at int) {
	for i := range r.Selectors {
		lacks, where := r.Selectors[i].check(n)
		if lacks == Allowed {
			return Allowed, 0
		}
		if lacks > reason || lacks == reason && where > at {
			reason, at = lacks, where
		}
	}
	return reason, at
}

// AllowsOneKey reports whether the first selector allows a command with one key. It is a short cut for the most common case: if it
// returns false, Check decides.
func (r *Rights) AllowsOneKey(command int, key []byte, access Access) bool {
	s := &r.Selectors[0]
	return !s.databases.restricted && s.commands.has(command) && (s.allKeys || s.table.grants(s.keys, key, access))
}

// All reports whether the rights allow everything, so that no check is needed.
func (r *Rights) All() bool { return r.all }

// AllowsChannel reports whether a subscription may go on, whatever commands the rights allow.
func (r *Rights) AllowsChannel(name []byte, isPattern bool) bool {
	return slices.ContainsFunc(r.Selectors, func(s Selector) bool { return s.allowsChannel(name, isPattern) })
}

// ReadsAllKeys reports whether a client may learn of every key, whatever commands the rights allow.
func (r *Rights) ReadsAllKeys() bool {
	return slices.ContainsFunc(r.Selectors, func(s Selector) bool { return s.ReadsAllKeys() })
}

// String returns the rules that make the rights.
func (r *Rights) String() string { return r.text }

// seal computes the fields that follow from the selectors.
func (r *Rights) seal() {
	r.all = slices.ContainsFunc(r.Selectors, func(s Selector) bool { return s.allowsAll() })
	r.restrictsDatabases = slices.ContainsFunc(r.Selectors, func(s Selector) bool { return s.databases.restricted })
	r.text = r.Selectors[0].String()
	for _, s := range r.Selectors[1:] {
		r.text += " (" + s.String() + ")"
	}
}

// ParseRights returns the rights whose String is text.
func (t *Table) ParseRights(text string) (*Rights, error) {
	u, err := t.Parse(text)
	if err != nil {
		return nil, err
	}
	return &u.Rights, nil
}
