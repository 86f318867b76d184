package keycopy

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// Copied knows the keys that were copied from a server, so that a later copy can delete those that are gone there, and no others. The
// target stores their names as a set. So FLUSHALL deletes both, and the next copy can run on any machine.
type Copied struct {
	// Read and Write send commands to the target, in the database of the set.
	Read, Write Ask
	// Name is the key of the set.
	Name string
}

// keepCopied is the time from the last change of the set, or from the end of a copy, until the set expires, in milliseconds.
const keepCopied = 30 * 24 * 3600 * 1000

// member returns the member for a key: its database and its name.
func member(database int, name string) string { return strconv.Itoa(database) + ":" + name }

// Add adds keys. It must return before they are copied, because the copy may be interrupted. It leaves out names that are too long for
// the target, because the target refuses these keys, too.
func (c *Copied) Add(ctx context.Context, database int, names []string) error {
	err := c.change(ctx, "SADD", database, names)
	if err == nil || !isRefusal(errors.Unwrap(err)) {
		return err
	}
	for _, name := range names {
		if err := c.change(ctx, "SADD", database, []string{name}); err != nil && !isRefusal(errors.Unwrap(err)) {
			return err
		}
	}
	return nil
}

// Remove removes keys that the target does not have any more.
func (c *Copied) Remove(ctx context.Context, database int, names []string) error {
	return c.change(ctx, "SREM", database, names)
}

func (c *Copied) change(ctx context.Context, command string, database int, names []string) error {
	if len(names) == 0 {
		return nil
	}
	change := []any{command, c.Name}
	for _, name := range names {
		change = append(change, member(database, name))
	}
	return c.write(ctx, change, c.renew())
}

// Adopt adds keys that the target has already, for example from a file of the same source. It writes nothing if the set has them, or
// c is nil.
func (c *Copied) Adopt(ctx context.Context, database int, names []string) error {
	if c == nil {
		return nil
	}
	known, err := c.Contains(ctx, database, names)
	if err != nil && !isRefusal(errors.Unwrap(err)) || len(known) == len(names) {
		return err
	}
	return c.Add(ctx, database, names)
}

// Len returns the number of names in the set.
func (c *Copied) Len(ctx context.Context) (int64, error) {
	return (&Reader{Ask: c.Read}).length(ctx, &Key{Name: c.Name, Type: Set})
}

// renew returns the command that renews the expiry. Each change needs it, because a copy may follow changes for months.
func (c *Copied) renew() []any { return []any{"PEXPIRE", c.Name, keepCopied} }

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
func (c *Copied) Contains(ctx context.Context, database int, names []string) (copied []string, err error) {
	if len(names) == 0 {
		return nil, nil
	}
	set := &Key{Name: c.Name, Type: Set}
	for _, name := range names {
		set.Elements = append(set.Elements, member(database, name))
	}
	found, err := (&Reader{Ask: c.Read}).lookUp(ctx, set)
	for i := range found {
		if found[i] != nil {
			copied = append(copied, names[i])
		}
	}
	return copied, err
}

// Each calls yield for the names of all copied keys, some at a time, at the end of a copy. Each call has names of one database.
func (c *Copied) Each(ctx context.Context, yield func(database int, names []string) error) error {
	if err := c.write(ctx, c.renew()); err != nil {
		return err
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
