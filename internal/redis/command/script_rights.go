package command

import (
	"slices"
	"strings"
	"sync"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// The registries of replicas differ for moments, so no replica may look up a user. A script of a restricted user carries its rights
// instead. It travels as an internal command with one more argument, the caller:
//
//	_eval script caller numkeys [key ...] [arg ...]
//
// The caller is the name of the user, a space, and the text of acl.Rights. EVAL itself has all rights.

// restrictedScripts returns the entries for the restricted forms of the commands that execute scripts.
func restrictedScripts(commands []eval.Spec) []eval.Spec {
	restricted := make([]eval.Spec, 0, len(commands)) // the entries must not move
	for i := range commands {
		s := commands[i]
		if s.Eval == nil {
			continue
		}
		s.Name, s.Flags, s.Format, s.Unrestricted = "_"+s.Name, s.Flags|eval.Internal, format.Users.Since, &commands[i]
		s.Arity, s.Count, s.First, s.Eval = s.Arity-1, s.Count+1, s.First+1, withCaller(s.Eval)
		restricted = append(restricted, s)
		commands[i].RestrictedForm = &restricted[len(restricted)-1]
	}
	return restricted
}

// WithName returns the command with another name, and in its restricted form if s has that. It changes EVAL into EVALSHA, and back.
func WithName(s *eval.Spec, name string) *eval.Spec {
	if s.Unrestricted != nil {
		name = "_" + name
	}
	return Find([]byte(name))
}

// Caller returns the argument of Restricted for a user.
func Caller(user string, rights *acl.Rights) []byte { return []byte(user + " " + rights.String()) }

// caller is a user with the rights that a script carries.
type caller struct {
	user   string
	rights *acl.Rights
}

// callerView passes a caller through the evaluation of a script's command, up to its scriptHost.
type callerView struct {
	eval.View
	caller *caller
}

// withCaller returns the evaluation of the restricted form of a command.
func withCaller(evaluate eval.Func) eval.Func {
	return func(v eval.View, args [][]byte, out []byte) []byte {
		v.Spend(len(args[2]))
		c := callers.parse(args[2])
		if c == nil {
			return resp.AppendError(out, "NOPERM the rights of the script are damaged")
		}
		return evaluate(callerView{v, c}, slices.Concat(args[:2], args[3:]), out)
	}
}

// callerOf returns the View in a callerView and its caller, or v and nil for a script with all rights.
func callerOf(v eval.View) (eval.View, *caller) {
	if restricted, ok := v.(callerView); ok {
		return restricted.View, restricted.caller
	}
	return v, nil
}

// refusal returns the right that the caller lacks for a command of the script. A nil caller has all rights.
func (c *caller) refusal(v eval.View, s *eval.Spec, args [][]byte) eval.Refusal {
	if c == nil {
		return eval.Refusal{}
	}
	return s.CheckRightsIn(v.Format(), c.rights, v.Selected(), args)
}

// RefusedEffect is the first word of the effect by which the front end learns of a refused call. The reason, the object and the
// user follow.
const RefusedEffect = "refused"

// maxObject bounds the key or the channel in a RefusedEffect.
const maxObject = 1024

// report tells the front end of a refusal, and returns the error for the script.
func (c *caller) report(v eval.View, r eval.Refusal) (problem string) {
	object := r.Object[:min(len(r.Object), maxObject)]
	v.Spend(effectWork + 4*len(object))
	v.Emit([]byte(RefusedEffect), []byte(r.Reason.String()), object, []byte(c.user))
	return r.Reply("ERR ACL failure in script: ", c.user)
}

// callerCache holds parsed callers, because parsing takes longer than a short script.
type callerCache struct {
	mu     sync.Mutex
	parsed map[string]*caller // guarded by mu
}

var callers callerCache

// parse returns the caller in an argument of Restricted, or nil if it is damaged.
func (c *callerCache) parse(text []byte) *caller {
	c.mu.Lock()
	defer c.mu.Unlock()
	if known := c.parsed[string(text)]; known != nil {
		return known
	}
	user, rules, _ := strings.Cut(string(text), " ")
	rights, err := ruleTable.ParseRights(rules)
	if err != nil {
		return nil
	}
	if c.parsed == nil || len(c.parsed) >= 2*acl.MaxUsers {
		c.parsed = map[string]*caller{}
	}
	c.parsed[string(text)] = &caller{user, rights}
	return c.parsed[string(text)]
}
