package server

import (
	"errors"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/search/catalog"
	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/serving/allkeys"
)

// As in Redis, a user may use or change an index only if it may read all keys that the index can hold. FT.CREATE needs no right to keys.
// The session checks a change against the definitions that it has read just before.

// lacksPrefix is the error for a user who may not use all keys of an index.
type lacksPrefix struct{ eval.Refusal }

func (l lacksPrefix) Error() string { return l.Explain("") }

// checkPrefixes returns a lacksPrefix unless the user has the given access to all keys that the index may hold.
func checkPrefixes(c *session, args [][]byte, x *schema.Index, access acl.Access) error {
	v := c.rights.now()
	if v.All() {
		return nil
	}
	if refusal := command.Lookup(args[0]).CheckPrefixes(&v.Rights, args, x.Prefixes, access); refusal.Reason != acl.Allowed {
		return lacksPrefix{refusal}
	}
	return nil
}

// keepsRights returns a function that reports whether the session's present user may still execute a command on an index. Any goroutine
// may call that function, also after the session has ended.
func keepsRights(c *session, name []byte, x *schema.Index) func() bool {
	account, spec := c.rights.account.Load(), command.Lookup(name)
	args := [][]byte{[]byte(spec.Name), []byte(x.Name)}
	return func() bool {
		v := account.Now()
		return v.All() || spec.CheckPrefixes(&v.Rights, args, x.Prefixes, acl.Read).Reason == acl.Allowed
	}
}

// appendSearchError appends the reply for an error. It also records a denied access in ACL LOG.
func appendSearchError(c *session, args [][]byte, err error, out []byte) []byte {
	var lacks lacksPrefix
	if !errors.As(err, &lacks) {
		return c.appendError(out, err)
	}
	c.rights.refuse(c.srv.table[command.Lookup(args[0])], lacks.Refusal, c.rights.context())
	return resp.AppendError(out, "NOPERM "+lacks.Explain(c.rights.name()))
}

// checkChange returns an error unless the user may change the indexes that a command concerns. It also returns the command's error if
// there is no such index, because another user might create one before the command is evaluated.
func checkChange(c *session, indexes *catalog.Catalog, args [][]byte) error {
	concerned, err := indexes.Concerned(command.Lookup(args[0]).Name, texts(args[1:min(len(args), 3)]))
	for _, d := range concerned {
		var x *schema.Index
		if x, err = d.Index(); err == nil {
			err = checkPrefixes(c, args, x, acl.Read)
		}
		if err != nil {
			break
		}
	}
	return err
}

func texts(args [][]byte) []string {
	words := make([]string, len(args))
	for i, arg := range args {
		words[i] = string(arg)
	}
	return words
}

// usesDefinition reports whether a queued command changes or shows the definition of one index in the transaction's log entry.
func usesDefinition(q queuedCommand) bool {
	spec := q.entry.spec
	return spec.Categories&eval.SearchCategory != 0 && (spec.IsWrite() || spec.Name == "ft.aliaslist") && !isSearch(spec, q.args)
}

// needsCheck reports whether a transaction needs checkQueuedChanges.
func needsCheck(c *session, queue []queuedCommand) bool {
	return !c.rights.now().All() && slices.ContainsFunc(queue, usesDefinition)
}

// checkQueuedChanges is checkChange for the commands of a transaction, each after the changes before it. A refused one becomes a command
// of the session that answers with the error. After an error of checkQueuedChanges, the transaction must not be executed.
func checkQueuedChanges(c *session, queue []queuedCommand) error {
	c.task.Leave()
	indexes, err := allkeys.Indexes(c.srv.newHost())
	if err != nil {
		return err
	}
	c.transaction.executing = true // for the context in ACL LOG
	defer func() { c.transaction.executing = false }()
	changes := 0
	for i, q := range queue {
		if !usesDefinition(q) {
			continue
		}
		if changes++; changes > catalog.MaxIndexes { // each one copies the catalog
			return fmt.Errorf("EXECABORT Transaction discarded because it has more than %d changes of indexes", catalog.MaxIndexes)
		}
		if err := checkChange(c, indexes, q.args); err != nil {
			queue[i].entry = &entry{spec: refusedSpec, handle: reply(appendSearchError(c, q.args, err, nil))}
		} else if next, err := indexes.Change(q.entry.name, texts(q.args[1:])); err == nil {
			indexes = next
		}
	}
	return nil
}
