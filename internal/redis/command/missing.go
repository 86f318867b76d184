package command

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/script"
)

// The reply of a tablet that lacks something is an error with a length, which no command and no script can return.
const missingScript, missingKey = 's', 'k'

// AppendMissing appends the reply of a tablet that refuses a command.
func AppendMissing(out []byte, m eval.Missing) []byte {
	kind, value := byte(missingKey), m.Key
	if m.Key == nil {
		kind, value = missingScript, m.Script[:]
	}
	out = strconv.AppendInt(append(out, '!'), int64(len(value)+1), 10)
	out = append(append(out, '\r', '\n', kind), value...)
	return append(out, '\r', '\n')
}

// ParseMissing returns what the tablet lacks if reply is the output of AppendMissing.
func ParseMissing(reply []byte) (m eval.Missing, refused bool) {
	if len(reply) == 0 || reply[0] != '!' {
		return eval.Missing{}, false
	}
	_, value, _ := bytes.Cut(reply, []byte("\r\n"))
	value = bytes.TrimSuffix(value, []byte("\r\n"))
	if len(value) == 1+len(m.Script) && value[0] == missingScript {
		copy(m.Script[:], value[1:])
		return m, true
	}
	m.Key = value[min(1, len(value)):]
	return m, true
}

// AppendElsewhere appends the error for a script that uses a key of another tablet than its declared keys.
func AppendElsewhere(out, key []byte) []byte {
	return resp.AppendError(out, "CROSSSLOT the script needs the key '"+string(cut(key, shownName))+
		"', which is in another tablet than the keys that it declares; it has changed nothing")
}

// AppendRefusal appends the error for a command that a tablet has refused for a key, in a cluster without a coordinator.
func AppendRefusal(out []byte, s *eval.Spec, key []byte) []byte {
	switch {
	case s.Derived:
		return resp.AppendError(out, sortElsewhere(key))
	case len(key) == 0:
		return resp.AppendError(out, otherTablet{}.Error())
	}
	return AppendElsewhere(out, key)
}

func sortElsewhere(key []byte) string {
	return "CROSSSLOT SORT needs the key '" + string(cut(key, shownName)) + "', which is in another tablet than the one to sort"
}

// The commands that name a script by its SHA1, and those with its text.
var textCommands = map[string]string{"evalsha": "eval", "evalsha_ro": "eval_ro"}

// WithText returns the arguments of a command, or of a transaction, with the text of a script in place of its SHA1. If text
// is nil, the cluster does not know the script: then the command gets a SHA1 that belongs to none, and answers so.
func WithText(args [][]byte, d script.Digest, text []byte) [][]byte {
	s := Resolve(args)
	switch {
	case s == nil:
	case s.Flags&eval.Nested != 0:
		t, _ := (&eval.Command{Args: args, Spec: s}).Transaction()
		for i, c := range t.Commands {
			t.Commands[i].Args = WithText(c.Args, d, text)
		}
		return t.Encode(s.IsWrite())
	case textCommands[s.Public().Name] != "" && len(args) > 1:
		if named, ok := script.ParseDigest(args[1]); !ok || named != d {
			break
		}
		args = slices.Clone(args)
		if text == nil {
			args[1] = []byte("unknown")
		} else {
			args[0], args[1] = []byte(WithName(s, textCommands[s.Public().Name]).Name), text
		}
	}
	return args
}
