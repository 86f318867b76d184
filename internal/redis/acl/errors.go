package acl

import (
	"fmt"
	"slices"
	"strings"
)

// cause is the reason why a rule or a name is invalid. Programs compare these texts, so they are those of Redis where it has one.
type cause string

func (c cause) Error() string { return string(c) }

const (
	errSyntax            cause = "Syntax error"
	errUnknownName       cause = "Unknown command or category name in ACL"
	errFirstOfSubcommand cause = "Allowing first-arg of a subcommand is not supported"
	errAfterAllKeys      cause = "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have any effect. " +
		"Try 'resetkeys' to start with an empty list of patterns"
	errAfterAllChannels cause = "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not have any effect. " +
		"Try 'resetchannels' to start with an empty list of channels"
	errDatabaseRange  cause = "The provided database ID is out of range"
	errNoSuchPassword cause = "The password you are trying to remove from the user does not exist"
	errBadHash        cause = "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters"
	errOtherSalt      cause = "The hash has another salt than the user's other passwords. Put 'resetpass' before it"
	errSpaceInName    cause = "Usernames can't contain spaces or null characters"
)

var errTooLong = fmt.Errorf("the rules of a user take more than %d bytes", MaxUser)

// RuleError is the error for an invalid rule.
type RuleError struct {
	// Rule is the rule, without passwords and hashes.
	Rule  string
	Cause error
}

func (e *RuleError) Error() string {
	return fmt.Sprintf("Error in ACL SETUSER modifier '%s': %v", e.Rule, e.Cause)
}

// redacted returns a rule up to its first password or hash, which may stand in a selector by mistake.
func redacted(rule string) string {
	for i := range len(rule) {
		if hasSecret(rule[i:]) && (i == 0 || strings.ContainsAny(rule[i-1:i], spaces+"(")) {
			return rule[:i+1] + Redacted
		}
	}
	return rule
}

// Redacted stands in the place of a secret.
const Redacted = "(redacted)"

// keywords are the rules that are words.
var keywords = split("on off nopass resetpass reset clearselectors allkeys resetkeys allchannels resetchannels allcommands nocommands " +
	"alldbs resetdbs sanitize-payload skip-sanitize-payload )")

// WithoutSecret returns a rule for a log. A word that is no rule may be a password without its >, so it is not shown either.
func WithoutSecret(rule string) string {
	if rule == "" || strings.ContainsAny(rule[:1], "+-~%&(><#!") || slices.Contains(keywords, lower(rule)) || isListOfDatabases(rule) {
		return redacted(rule)
	}
	return Redacted
}

func isListOfDatabases(rule string) bool {
	list, ok := strings.CutPrefix(lower(rule), databasesRule)
	return ok && strings.Trim(list, "0123456789,)") == ""
}
