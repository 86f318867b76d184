package users

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// call is the execution of one command.
type call struct {
	*Directory
	ctx      context.Context
	now      time.Time
	database uint8 // the client's
	args     [][]byte
}

// commands are the commands about users, by their names in the command table. Each appends its reply to out.
var commands = map[string]func(c call, out []byte) ([]byte, error){
	"acl|setuser": call.setUser, "acl|deluser": call.delUser, "acl|getuser": call.getUser, "acl|list": call.list, "acl|users": call.names,
	"acl|dryrun": call.dryRun, "acl|log": call.log, "acl|save": call.save, "acl|load": call.refuseLoad, "quord.users": call.quordUsers,
}

// Handles reports whether a name of the command table is that of a command about users.
func Handles(name string) bool { return commands[name] != nil }

// Handle executes a command for which Handles is true, and returns its reply. The caller has checked the number of arguments, and
// turns an error into a reply.
func (d *Directory) Handle(ctx context.Context, now time.Time, database uint8, args [][]byte) ([]byte, error) {
	return commands[command.Resolve(args).FullName()](call{d, ctx, now, database, args}, nil)
}

var errSyntax = errors.New("syntax error")

func is(b []byte, word string) bool { return strings.EqualFold(string(b), word) }

func texts(args [][]byte) []string {
	all := make([]string, len(args))
	for i, a := range args {
		all[i] = string(a)
	}
	return all
}

func appendTexts(out []byte, header func([]byte, int) []byte, texts []string) []byte {
	out = header(out, len(texts))
	for _, t := range texts {
		out = resp.AppendBulk(out, t)
	}
	return out
}

func appendPair(out []byte, name, value string) []byte {
	return resp.AppendBulk(resp.AppendBulk(out, name), value)
}

func (c call) setUser(out []byte) ([]byte, error) {
	return resp.AppendOK(out), c.Set(c.ctx, string(c.args[2]), texts(c.args[3:]))
}

func (c call) delUser(out []byte) ([]byte, error) {
	n, err := c.delete(c.ctx, texts(c.args[2:]))
	return resp.AppendInt(out, int64(n)), err
}

func (c call) getUser(out []byte) ([]byte, error) {
	a := c.Find(string(c.args[2]))
	if a == nil {
		return resp.AppendNull(out), nil
	}
	u := c.withOwnPassword(a.Name, a.Now().Written)
	out = appendTexts(resp.AppendBulk(resp.AppendMap(out, 3+fieldsOf(&u.Selectors[0])), "flags"), resp.AppendSet, u.Flags())
	out = appendTexts(resp.AppendBulk(out, "passwords"), resp.AppendArray, u.Passwords)
	out = appendSelector(out, &u.Selectors[0])
	out = resp.AppendArray(resp.AppendBulk(out, "selectors"), len(u.Selectors)-1)
	for _, s := range u.Selectors[1:] {
		out = appendSelector(resp.AppendMap(out, fieldsOf(&s)), &s)
	}
	return out, nil
}

// fieldsOf returns the number of fields that appendSelector appends. The databases are left out unless they are restricted, so that
// clients of Redis get the reply that they know.
func fieldsOf(s *acl.Selector) int {
	if s.Databases() == "" {
		return 3
	}
	return 4
}

func appendSelector(out []byte, s *acl.Selector) []byte {
	out = appendPair(appendPair(appendPair(out, "commands", s.Commands()), "keys", s.Keys()), "channels", s.Channels())
	switch rule := s.Databases(); rule {
	case "":
		return out
	case "resetdbs":
		return appendPair(out, "databases", "")
	default:
		return appendPair(out, "databases", rule)
	}
}

func (c call) names(out []byte) ([]byte, error) {
	return appendTexts(out, resp.AppendArray, slices.Sorted(maps.Keys(c.state.Load().accounts))), nil
}

func (c call) list(out []byte) ([]byte, error) {
	accounts := c.state.Load().accounts
	out = resp.AppendArray(out, len(accounts))
	for _, name := range slices.Sorted(maps.Keys(accounts)) {
		out = resp.AppendBulk(out, acl.Named{Name: name, User: c.withOwnPassword(name, accounts[name].Now().Written)}.Line())
	}
	return out, nil
}

// dryRun implements ACL DRYRUN username command [arg ...].
func (c call) dryRun(out []byte) ([]byte, error) {
	a, tried := c.Find(string(c.args[2])), c.args[3:]
	if a == nil {
		return resp.AppendError(out, fmt.Sprintf("ERR User '%.256s' not found", c.args[2])), nil
	}
	if spec := command.Resolve(tried); spec == nil || spec.Flags&eval.Internal != 0 {
		return resp.AppendError(out, fmt.Sprintf("ERR Command '%.128s' not found", tried[0])), nil
	}
	spec, out := command.CheckQueued(tried, out)
	if spec == nil {
		return out, nil
	}
	if refusal := spec.CheckRights(&a.Now().Rights, c.database, tried); refusal.Reason != acl.Allowed {
		return resp.AppendBulk(out, refusal.Explain(a.Name)), nil
	}
	return resp.AppendOK(out), nil
}

// log implements ACL LOG [count | RESET].
func (c call) log(out []byte) ([]byte, error) {
	count, isInt := int64(10), true
	switch {
	case len(c.args) > 3:
		return resp.AppendError(out, fmt.Sprintf("ERR unknown subcommand or wrong number of arguments for '%s'. Try ACL HELP.", c.args[1])), nil
	case len(c.args) == 3 && is(c.args[2], "reset"):
		c.Refusals.reset()
		return resp.AppendOK(out), nil
	case len(c.args) == 3:
		count, isInt = resp.ParseInt(c.args[2])
	}
	if !isInt {
		return nil, errors.New("value is not an integer or out of range")
	}
	return c.Refusals.appendLatest(out, count, c.now), nil
}

func (c call) save(out []byte) ([]byte, error) { return resp.AppendOK(out), nil }

func (c call) refuseLoad([]byte) ([]byte, error) {
	return nil, errors.New("the cluster stores its users, and the nodes have no ACL file: `quord users load FILE` loads one")
}

// quordUsers implements QUORD.USERS DUMP, QUORD.USERS LIMIT name [MAXCLIENTS count] [MAXWORK share], and
// QUORD.USERS LOAD text [REPLACE] [DRYRUN].
func (c call) quordUsers(out []byte) ([]byte, error) {
	if is(c.args[1], "dump") && len(c.args) == 2 {
		return resp.AppendBulk(out, c.dump()), nil
	}
	if is(c.args[1], "limit") && len(c.args) > 2 {
		limits, err := c.limit(c.ctx, string(c.args[2]), texts(c.args[3:]))
		out = resp.AppendInt(resp.AppendBulk(resp.AppendMap(out, 2), "max_clients"), int64(limits.Clients))
		return resp.AppendInt(resp.AppendBulk(out, "max_work_us_per_second"), int64(limits.Work)), err
	}
	if !is(c.args[1], "load") || len(c.args) < 3 {
		return nil, errSyntax
	}
	var replace, dryRun bool
	for _, option := range c.args[3:] {
		switch {
		case is(option, "replace"):
			replace = true
		case is(option, "dryrun"):
			dryRun = true
		default:
			return nil, errSyntax
		}
	}
	done, err := c.load(c.ctx, string(c.args[2]), replace, dryRun)
	out = appendTexts(resp.AppendBulk(resp.AppendMap(out, 2), "stored"), resp.AppendArray, done.Stored)
	return appendTexts(resp.AppendBulk(out, "deleted"), resp.AppendArray, done.Deleted), err
}
