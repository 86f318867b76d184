package acl

import (
	"errors"
	"slices"
	"strings"
)

// Default is the user of connections that have not logged in as another one. It always exists.
const Default = "default"

// User is the result of some rules.
type User struct {
	Enabled bool
	// NoPassword accepts every password. Otherwise Passwords has the slow hashes of the right ones, which share a salt.
	NoPassword bool
	Passwords  []string
	// skipSanitize is only shown: RESTORE always checks its payload.
	skipSanitize bool
	Rights
}

// NewUser returns a user without passwords and rights, which is disabled.
func (t *Table) NewUser() *User {
	u := &User{Rights: Rights{Selectors: []Selector{t.newSelector()}}}
	u.seal()
	return u
}

// With returns the user after the rules of ACL SETUSER. An invalid rule gives a *RuleError.
func (u *User) With(rules []string, hash Hasher) (*User, error) {
	return u.with(rules, &editor{hash: hash})
}

// WithInSelectors returns the user after each selector has got the further rules that a function returns for it.
func (u *User) WithInSelectors(rules func(*Selector) []string) (*User, error) {
	changed := *u
	changed.Selectors = nil
	for _, s := range u.Selectors {
		s = s.clone()
		for _, rule := range rules(&s) {
			if err := s.apply(rule); err != nil {
				return nil, &RuleError{Rule: rule, Cause: err}
			}
		}
		changed.Selectors = append(changed.Selectors, s)
	}
	return changed.With(nil, nil) // seals the rights, and checks their length
}

// Parse returns the user whose String is text.
func (t *Table) Parse(text string) (*User, error) {
	if len(text) > MaxUser {
		return nil, errTooLong
	}
	return t.NewUser().with(split(text), &editor{stored: true})
}

// Flags returns the flags, as in ACL GETUSER.
func (u *User) Flags() []string {
	flags := []string{"off"}
	if u.Enabled {
		flags[0] = "on"
	}
	if u.NoPassword {
		flags = append(flags, "nopass")
	}
	if u.skipSanitize {
		return append(flags, "skip-sanitize-payload")
	}
	return append(flags, "sanitize-payload")
}

// String returns the rules that make the user.
func (u *User) String() string {
	rules := u.Flags()
	for _, hash := range u.Passwords {
		rules = append(rules, "#"+hash)
	}
	return strings.Join(append(rules, u.Rights.String()), " ")
}

// maxRules bounds the work of one change. A user of MaxUser bytes has fewer rules.
const maxRules = MaxUser

// maxChange bounds the bytes of the rules in one change, because a parsed pattern takes ten times the memory of its text. It leaves room
// for long passwords, and for rules that later ones undo.
const maxChange = 16 * MaxUser

func (u *User) with(words []string, e *editor) (*User, error) {
	size := 0
	for _, word := range words {
		size += len(word)
	}
	if len(words) > maxRules || size > maxChange {
		return nil, errTooLong
	}
	rules, err := joinSelectors(words)
	if err != nil {
		return nil, err
	}
	e.User = *u
	e.Passwords, e.Selectors = slices.Clone(u.Passwords), slices.Clone(u.Selectors)
	e.Selectors[0] = e.Selectors[0].clone() // rules change no other selector
	for _, rule := range rules {
		if len(rule) > MaxUser {
			return nil, errTooLong
		}
		if err := e.apply(rule); err != nil {
			return nil, &RuleError{Rule: redacted(rule), Cause: err}
		}
	}
	e.seal()
	if len(e.User.String()) > MaxUser {
		return nil, errTooLong
	}
	return &e.User, nil
}

// joinSelectors makes one rule of the words from "(" to ")".
func joinSelectors(words []string) (rules []string, err error) {
	for len(words) > 0 {
		n := 1
		if strings.HasPrefix(words[0], "(") {
			n += slices.IndexFunc(words, func(w string) bool { return strings.HasSuffix(w, ")") })
		}
		if n == 0 {
			return nil, cause("Unmatched parenthesis in acl selector starting at '" + redacted(words[0]) + "'.")
		}
		rules, words = append(rules, strings.Join(words[:n], " ")), words[n:]
	}
	return rules, nil
}

// editor applies rules to a copy of a user.
type editor struct {
	User
	hash   Hasher // nil if only slow hashes are valid
	hashes int    // calls of hash
	stored bool   // the rules may name commands of a newer version
}

func (e *editor) apply(rule string) error {
	switch name := lower(rule); {
	case rule == "":
	case name == "on", name == "off":
		e.Enabled = name == "on"
	case name == "sanitize-payload", name == "skip-sanitize-payload":
		e.skipSanitize = name != "sanitize-payload"
	case name == "nopass", name == "resetpass":
		e.NoPassword, e.Passwords = name == "nopass", nil
	case name == "reset":
		e.User = *e.Selectors[0].table.NewUser()
	case name == "clearselectors":
		e.Selectors = e.Selectors[:1]
	case hasSecret(rule):
		return e.applyToPasswords(rule)
	case rule[0] == '(':
		return e.addSelector(rule[1 : len(rule)-1])
	default:
		return e.applyTo(&e.Selectors[0], rule)
	}
	return nil
}

func (e *editor) applyTo(s *Selector, rule string) error {
	err := s.apply(rule)
	if e.stored && errors.Is(err, errUnknownName) {
		return nil
	}
	return err
}

func (e *editor) addSelector(rules string) error {
	s := e.Selectors[0].table.newSelector()
	for _, rule := range split(rules) {
		if strings.HasSuffix(rule, ")") { // in the user's text, it would end the selector
			return errSyntax
		}
		if err := e.applyTo(&s, rule); err != nil {
			return err
		}
	}
	e.Selectors = append(e.Selectors, s)
	return nil
}

// spaces are the bytes that separate rules. Names and patterns cannot have them.
const spaces = " \t\n\v\f\r\x00"

func hasSpace(s string) bool { return strings.ContainsAny(s, spaces) }

func split(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r <= ' ' && strings.ContainsRune(spaces, r) })
}

// lower changes only ASCII letters, so that the result does not depend on the version of Unicode.
func lower(s string) string {
	b := []byte(s)
	for i, c := range b {
		if 'A' <= c && c <= 'Z' {
			b[i] += 'a' - 'A'
		}
	}
	return string(b)
}
