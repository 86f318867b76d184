package standby

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/cli/target"
)

// policies copies the keyspaces and the users. Two things wait for the switch-over, because they could stop the copy of the keys: W, and
// the user under whose name the command runs. The methods of nil do nothing.
type policies struct {
	Options
	cluster *target.Quord
	copied  *keycopy.Copied

	items   []byte // the source's, as in a backup
	tried   bool
	missing error  // of the latest try
	last    bool   // the switch-over has begun
	ownUser string // the line of the command's user, if that differs
	said    said
}

// follow copies new policies, and with retries also those that have failed. It logs an error, and keeps it in missing.
func (p *policies) follow(ctx context.Context, items []byte, retries bool) {
	if p == nil || p.tried && bytes.Equal(items, p.items) && (p.missing == nil || !retries) {
		return
	}
	p.items, p.tried = items, true
	before := p.missing
	p.missing = p.copy(ctx)
	switch {
	case p.missing != nil && ctx.Err() == nil:
		fmt.Fprintf(p.Log, "quord: %v; trying again\n", p.missing)
	case p.missing == nil && before != nil:
		fmt.Fprintln(p.Log, "quord: the users and keyspaces are copied again")
	}
}

// finish copies all but the command's own user.
func (p *policies) finish(ctx context.Context) error {
	if p == nil {
		return nil
	}
	p.last = true
	p.missing = p.copy(ctx)
	return p.missing
}

func (p *policies) copy(ctx context.Context) error {
	keyspaces, users, err := backup.ParsePolicies(p.items)
	if err != nil {
		return fmt.Errorf("the users and keyspaces in the archive: %w", err)
	}
	if p.Keyspaces {
		err = p.copyKeyspaces(ctx, keyspaces)
	}
	if p.Users {
		err = errors.Join(err, p.copyUsers(ctx, users))
	}
	return err
}

// gone remembers the wanted names as copied. It returns those that were copied earlier and that only the target has now, and logs the
// others of the target. kind is their database in the set of copied names.
func gone[T any](ctx context.Context, p *policies, kind int, noun string, wanted, present map[string]T) ([]string, error) {
	if err := p.copied.Adopt(ctx, kind, slices.Sorted(maps.Keys(wanted))); err != nil {
		return nil, err
	}
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(present)), func(name string) bool {
		_, isWanted := wanted[name]
		return isWanted
	})
	copied, err := p.copied.Contains(ctx, kind, others)
	if err != nil {
		return nil, err
	}
	for _, name := range others {
		if !slices.Contains(copied, name) {
			p.say(fmt.Sprintf("the source lacks the %s %s, which stays at the target", noun, name))
		}
	}
	return copied, nil
}

// say logs a text unless it has done so before.
func (p *policies) say(text string) {
	if p.said.isNew(text) {
		fmt.Fprintf(p.Log, "quord: %s\n", text)
	}
}
