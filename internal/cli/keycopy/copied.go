package keycopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
)

// Copied knows the keys that were copied from a server, so that a later copy can delete those that are gone there, and no others. The
// target stores their names as a set. So FLUSHALL deletes both, and the next copy can run on any machine.
//
// The set has no expiry while a copy runs, because that may take months, and a policy such as volatile-lru would evict it.
type Copied struct {
	// Read and Write send commands to the target, in the database of the set.
	Read, Write Ask
	// Name is the key of the set.
	Name string
	// Spare, if not nil, is a second set at another server, for a target that may evict any key. A name counts if either set has it.
	Spare *Copied
	// NoKeys leaves the keys out of the set, for a target in which all keys belong to the source. Their names would take as much room as
	// short values do. The set is small then, and gets no expiry: a promoted standby may follow its source again after years.
	NoKeys bool

	expires atomic.Bool // the target has refused PERSIST
}

// The set has names other than those of keys under these numbers of databases. Libraries have -1.
const (
	Marks         = -2
	UserNames     = -3
	KeyspaceNames = -4
	IndexNames    = -5
)

// keepCopied is the time from the end of a copy until the set expires, in milliseconds.
const keepCopied = 30 * 24 * 3600 * 1000

// shortName is a length of names that every target takes.
const shortName = 1000

// member returns the member for a key: its database and its name.
func member(database int, name string) string { return strconv.Itoa(database) + ":" + name }

func (c *Copied) omits(database int) bool { return c.NoKeys && database >= 0 }

// Add adds keys. It must return before they are copied, because the copy may be interrupted. It leaves out names that are too long for
// the target, because the target refuses these keys, too.
func (c *Copied) Add(ctx context.Context, database int, names []string) error {
	return c.changeEach(ctx, "SADD", database, names)
}

// Remove removes keys that the target does not have any more.
func (c *Copied) Remove(ctx context.Context, database int, names []string) error {
	return c.changeEach(ctx, "SREM", database, names)
}

// changeEach is like change, but leaves out the names that the target refuses.
func (c *Copied) changeEach(ctx context.Context, command string, database int, names []string) error {
	err := c.change(ctx, command, database, names)
	if err == nil || !isRefusal(errors.Unwrap(err)) {
		return err
	}
	for _, name := range names {
		if err := c.change(ctx, command, database, []string{name}); err != nil && !isRefusal(errors.Unwrap(err)) {
			return err
		}
	}
	return nil
}

func (c *Copied) change(ctx context.Context, command string, database int, names []string) error {
	if len(names) == 0 || c.omits(database) {
		return nil
	}
	if c.Spare != nil {
		if err := c.Spare.change(ctx, command, database, names); err != nil {
			return err
		}
	}
	change := []any{command, c.Name}
	for _, name := range names {
		change = append(change, member(database, name))
	}
	return c.keep(ctx, change)
}

// Adopt adds keys that the target has already, for example from a file of the same source. It writes nothing if the set has them, or
// c is nil.
func (c *Copied) Adopt(ctx context.Context, database int, names []string) error {
	if c == nil || c.omits(database) {
		return nil
	}
	known, err := c.lookUp(ctx, database, names)
	if err != nil {
		return err
	}
	if len(known) == len(names) {
		return c.Spare.Adopt(ctx, database, names)
	}
	return c.Add(ctx, database, names)
}

// Len returns the number of names in the set.
func (c *Copied) Len(ctx context.Context) (int64, error) {
	return (&Reader{Ask: c.Read}).length(ctx, &Key{Name: c.Name, Type: Set})
}

// keep sends changes, and ends the expiry. Each change needs that, because the copy of another database may have ended meanwhile.
// If the user may not send PERSIST, it renews the expiry instead.
func (c *Copied) keep(ctx context.Context, changes ...[]any) error {
	if !c.expires.Load() {
		err := c.write(ctx, append(changes, []any{"PERSIST", c.Name})...)
		if err == nil || !isForbidden(errors.Unwrap(err)) {
			return err
		}
		c.expires.Store(true)
	}
	return c.write(ctx, append(changes, c.expire())...)
}

// isForbidden reports whether a server has refused a command by its ACL or by rename-command.
func isForbidden(err error) bool {
	return strings.Contains(err.Error(), "NOPERM ") || strings.HasPrefix(err.Error(), "ERR unknown command")
}

// expire returns the command that sets the expiry. With NoKeys it only renews one that the set has already.
func (c *Copied) expire() []any {
	if c.NoKeys {
		return []any{"PEXPIRE", c.Name, keepCopied, "XX"}
	}
	return []any{"PEXPIRE", c.Name, keepCopied}
}

// Clear removes the chosen names from a small set. If the user may not list them, it removes the known ones.
func (c *Copied) Clear(ctx context.Context, database int, known []string, chosen func(name string) bool) error {
	replies, err := c.Read(ctx, [][]any{{"SMEMBERS", c.Name}})
	if err != nil {
		return err
	}
	members, listed := replies[0].([]any)
	members = slices.DeleteFunc(members, func(m any) bool { return !chosen(strings.TrimPrefix(fmt.Sprint(m), member(database, ""))) })
	switch {
	case !listed:
		return c.Remove(ctx, database, known)
	case len(members) == 0:
		return nil
	}
	return c.write(ctx, append([]any{"SREM", c.Name}, members...))
}

// Release lets the set expire, at the end of a copy.
func (c *Copied) Release(ctx context.Context) error {
	return c.write(ctx, c.expire())
}

func (c *Copied) write(ctx context.Context, commands ...[]any) error {
	replies, err := c.Write(ctx, commands)
	if err == nil {
		err = problem(replies)
	}
	if err != nil {
		return fmt.Errorf("remember the copied keys in %q: %w", c.Name, err)
	}
	return nil
}

// Contains returns those of the named keys that were copied.
func (c *Copied) Contains(ctx context.Context, database int, names []string) ([]string, error) {
	if c.omits(database) {
		return nil, nil
	}
	copied, err := c.lookUp(ctx, database, names)
	if err != nil || c.Spare == nil {
		return copied, err
	}
	more, err := c.Spare.Contains(ctx, database, without(names, copied))
	return append(copied, more...), err
}

// lookUp is Contains for the set of the target. That cannot have a name which is too long for it.
func (c *Copied) lookUp(ctx context.Context, database int, names []string) (copied []string, err error) {
	if len(names) == 0 {
		return nil, nil
	}
	set := &Key{Name: c.Name, Type: Set}
	for _, name := range names {
		set.Elements = append(set.Elements, member(database, name))
	}
	found, err := (&Reader{Ask: c.Read}).lookUp(ctx, set)
	if isRefusal(errors.Unwrap(err)) && slices.ContainsFunc(names, func(name string) bool { return len(name) > shortName }) {
		if len(names) == 1 {
			return nil, nil
		}
		first, err1 := c.lookUp(ctx, database, names[:len(names)/2])
		second, err2 := c.lookUp(ctx, database, names[len(names)/2:])
		return append(first, second...), cmp.Or(err1, err2)
	}
	for i := range found {
		if found[i] != nil {
			copied = append(copied, names[i])
		}
	}
	return copied, err
}

// Each calls yield for the names of all copied keys, some at a time, at the end of a copy. Each call has names of one database. With a
// Spare, a name may come twice.
func (c *Copied) Each(ctx context.Context, yield func(database int, names []string) error) error {
	if err := c.keep(ctx); err != nil {
		return err
	}
	if c.Spare != nil {
		if err := c.Spare.Each(ctx, yield); err != nil {
			return err
		}
	}
	r := Reader{Ask: c.Read}
	return r.readAll(ctx, []string{c.Name}, func(part *Key) error {
		names := map[int][]string{}
		for _, m := range part.Elements {
			number, name, _ := strings.Cut(m, ":")
			if database, err := strconv.Atoi(number); err == nil {
				names[database] = append(names[database], name)
			}
		}
		for database := range names {
			if err := yield(database, names[database]); err != nil {
				return err
			}
		}
		return nil
	})
}
