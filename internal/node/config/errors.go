package config

import (
	"fmt"
	"strings"
)

// Error is an error in one setting.
type Error struct {
	// Key is the name of the setting, as in the file.
	Key string
	// Value is the invalid value; "" if there was none or if it is a secret.
	Value string
	// Source is the source of the value ("flag", "environment QUORD_ADDR", "file quord.yaml"); "" if a combination of
	// settings is invalid.
	Source string
	// Want describes the allowed values.
	Want string
	// Unknown is set if there is no setting with this name.
	Unknown bool
}

// Error returns one line with the setting, the value, its source and the allowed values.
func (e *Error) Error() string {
	var b strings.Builder
	if e.Unknown {
		fmt.Fprintf(&b, "unknown setting %s", e.Key)
	} else {
		b.WriteString(e.Key)
		if e.Value != "" {
			fmt.Fprintf(&b, " %q", withoutPassword(e.Value))
		}
	}
	if e.Source != "" {
		fmt.Fprintf(&b, " (%s)", e.Source)
	}
	fmt.Fprintf(&b, ": %s", e.Want)
	return b.String()
}

// withoutPassword hides the user and the password in a URL such as redis://:secret@host.
func withoutPassword(value string) string {
	at := strings.LastIndexByte(value, '@')
	if at < 0 || !strings.Contains(value[:at], ":") {
		return value
	}
	scheme, _, isURL := strings.Cut(value[:at], "://")
	if !isURL || strings.ContainsAny(scheme, ":@") {
		return "..." + value[at:]
	}
	return scheme + "://..." + value[at:]
}
