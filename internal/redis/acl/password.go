package acl

import (
	"crypto/sha256"
	"encoding/hex"
	"regexp"
	"slices"
	"strings"
)

// Hasher returns the slow hash of a password, from its SHA-256. It uses the salt of the slow hash like, or a new salt if like is "".
type Hasher func(sum [sha256.Size]byte, like string) string

// The forms of a hash after # or !. The second is that of package auth.
var (
	fastHash = regexp.MustCompile(`^[0-9a-f]{64}$`)
	slowHash = regexp.MustCompile(`^pbkdf2-sha256:[1-9][0-9]{0,5}:[0-9a-f]{32}:[0-9a-f]{64}$`)
)

// maxHashes bounds the slow hashes that one change computes. A user of MaxUser bytes has fewer passwords.
const maxHashes = 64

// hasSecret reports whether a rule adds or removes one password.
func hasSecret(rule string) bool { return rule != "" && strings.ContainsAny(rule[:1], "><#!") }

// ChangesPasswords reports whether one of the rules is about passwords.
func ChangesPasswords(rules []string) bool {
	return slices.ContainsFunc(rules, func(rule string) bool {
		return hasSecret(rule) || slices.Contains([]string{"nopass", "resetpass", "reset"}, lower(rule))
	})
}

// applyToPasswords applies >password, <password, #hash or !hash.
func (e *editor) applyToPasswords(rule string) error {
	hash, err := e.slowHashOf(rule)
	if err != nil {
		return err
	}
	at, adds := slices.Index(e.Passwords, hash), rule[0] == '>' || rule[0] == '#'
	switch {
	case !adds && at < 0:
		return errNoSuchPassword
	case !adds:
		e.Passwords = slices.Delete(e.Passwords, at, at+1)
	case len(e.Passwords) > 0 && saltOf(hash) != saltOf(e.Passwords[0]):
		return errOtherSalt
	case at < 0:
		e.NoPassword, e.Passwords = false, append(e.Passwords, hash)
	}
	return nil
}

// slowHashOf returns the slow hash of the password in a rule.
func (e *editor) slowHashOf(rule string) (string, error) {
	var sum [sha256.Size]byte
	switch text, plain := rule[1:], rule[0] == '>' || rule[0] == '<'; {
	case !plain && slowHash.MatchString(text):
		return text, nil
	case e.hash == nil, !plain && !fastHash.MatchString(text):
		return "", errBadHash
	case plain:
		sum = sha256.Sum256([]byte(text))
	default:
		_, _ = hex.Decode(sum[:], []byte(text)) // the text has matched fastHash
	}
	e.hashes++
	switch {
	case e.hashes > maxHashes:
		return "", errTooLong
	case len(e.Passwords) == 0:
		return e.hash(sum, ""), nil
	}
	return e.hash(sum, e.Passwords[0]), nil
}

// saltOf returns a slow hash without its key.
func saltOf(hash string) string { return hash[:strings.LastIndexByte(hash, ':')+1] }
