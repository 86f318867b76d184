package main

import (
	"os"
	"regexp"
	"strings"
	"unsafe"
)

// secretArgs matches the secrets in a command line, each of whose arguments begins with a zero byte. An argument of redis-server may
// have several words.
var secretArgs = regexp.MustCompile(`(?i)` +
	`\x00(?:-a|--(?:pass|password|requirepass|masterauth|primaryauth|tls-[a-z-]*-pass))[\x00 =]([^\x00]+)` + // an option
	`|\x00[<>#!]([^\x00]+)| ["']?[<>#!]([^\x00 ]+)` + // the password in the rules of a user, or its hash
	`|://([^\x00]+)@`) // the user and the password of a URL

// withoutSecrets returns arguments of the same lengths, with asterisks in the place of their secrets.
func withoutSecrets(args []string) []string {
	line := []byte("\x00" + strings.Join(args, "\x00"))
	for _, groups := range secretArgs.FindAllSubmatchIndex(line, -1) {
		for g := 2; g < len(groups); g += 2 {
			for i := groups[g]; i < groups[g+1]; i++ {
				line[i] = '*'
			}
		}
	}
	return strings.Split(string(line), "\x00")[1:]
}

// hideSecretArgs overwrites the passwords in the command line that ps shows. The strings of os.Args point into that memory, so it
// replaces them by copies.
func hideSecretArgs() {
	args := os.Args[1:]
	shown := withoutSecrets(args)
	for i, arg := range args {
		if shown[i] != arg {
			args[i] = strings.Clone(arg)
			copy(unsafe.Slice(unsafe.StringData(arg), len(arg)), shown[i])
		}
	}
}
