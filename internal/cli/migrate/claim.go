package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/redis/record"
)

// An import overwrites keys, and programs may have written them. So it needs the user's consent, unless the chosen part of the target is
// empty. The import then is a first copy, which programs cannot use before its end. The target has a mark from its first write until that
// end, so that the same import can continue after an interruption.

// unfinishedSet is the key that holds those marks.
const unfinishedSet = copiedPrefix + "unfinished"

// beforeArea separates a mark from the selection.Area of its import. No argument of a program has this byte.
const beforeArea = "\x00"

// ErrHasKeys is wrapped by the error of Claim if the import could undo the writes of programs.
var ErrHasKeys = errors.New("an import could undo the writes of programs, so it needs --replace to overwrite keys")

// Origin describes the source of an import.
type Origin struct {
	// Name is the same for each run of an import, also on another machine.
	Name string
	// Unnamed is set for a pipe, whose Name does not tell its content. It continues no earlier import.
	Unnamed bool
}

// claim is the mark of an import.
type claim struct {
	set  *keycopy.Copied
	mark []string
	due  bool // the next write has to store the mark first
}

// Claim precedes an import. Unless replace is set, it returns an error if the target has keys of the selection, and the import
// continues no unfinished first copy. It writes nothing.
func (t *Target) Claim(ctx context.Context, from Origin, replace bool) error {
	if !t.DryRun {
		if err := t.Mark(ctx); err != nil { // the refusal of a standby comes first
			return err
		}
		if err := t.checkNoRestore(ctx); err != nil {
			return err
		}
	}
	n, err := countDatabases(ctx, t.Deployment)
	if err != nil {
		return err
	}
	c := &claim{set: t.copiedSet(unfinishedSet, n), mark: []string{t.job(fmt.Sprintf("%.500s/%d", from.Name, t.Only.From()))}}
	if !t.Only.All() {
		c.mark[0] += beforeArea + string(t.Only.Area())
	}
	marks, err := c.set.Contains(ctx, keycopy.Marks, c.mark)
	switch {
	case err != nil && !isDenied(err):
		return err
	case replace || len(marks) > 0 && !from.Unnamed:
		t.claim, t.hasKeys = c, t.DryRun && errors.Is(t.checkEmpty(ctx, n), ErrHasKeys)
		return nil
	}
	if err := t.checkEmpty(ctx, n); err != nil {
		t.hasKeys = errors.Is(err, ErrHasKeys)
		return err
	}
	t.claim, c.due = c, true
	return nil
}

// checkNoRestore returns an error while a restore of all keys is unfinished, which would overwrite the imported ones. The nodes let the
// connections of an import pass, so it asks as a program would.
func (t *Target) checkNoRestore(ctx context.Context) error {
	masters, err := t.Masters(ctx)
	if err != nil {
		return err
	}
	login := masters[0].Login
	login.Greetings = nil
	c := client.New(login, client.ReplyTimeout)
	defer c.Close()
	replies, err := c.Exchange(ctx, [][]any{{"TYPE", unfinishedSet}})
	if err == nil && replies[0] == client.ReplyError(admin.ErrLoading) {
		return errors.New(admin.ErrLoading)
	}
	return err
}

// isDenied reports whether the user lacks a right, or the server a command or a database.
func isDenied(err error) bool { return client.Code(err) == "NOPERM" || client.Code(err) == "ERR" }

// checkEmpty returns an error if the target has keys of the selection, other than those of the imports themselves. n is the number of
// its databases, or 0 if that is unknown.
func (t *Target) checkEmpty(ctx context.Context, n int) error {
	first, last := t.Only.Into(), t.Only.Into()
	if first == selection.AllDatabases {
		first, last = 0, min(cmp.Or(n, record.Databases), maxDatabases)-1
	}
	for database := first; database <= last; database++ {
		if _, err := t.Ask(ctx, database, [][]any{{"PING"}}); isDenied(err) { // SELECT has failed, so no key can be stored there
			continue
		}
		err := t.scan(ctx, database, func(names []string) error {
			for _, name := range names {
				if !strings.HasPrefix(name, copiedPrefix) {
					return fmt.Errorf("%s has keys in database %d, such as %.*q: %w", t.Name(), database, maxShownName, name, ErrHasKeys)
				}
			}
			return nil
		})
		if isDenied(err) {
			return fmt.Errorf("%s does not tell whether it has keys (%v): %w", t.Name(), err, ErrHasKeys)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// beginFirstCopy stores the mark if that is due. A user without the right to it needs --replace after an interruption.
func (t *Target) beginFirstCopy(ctx context.Context) error {
	c := t.claim
	if c == nil || !c.due {
		return nil
	}
	c.due = false                                   // these are writes, too
	err := c.set.Remove(ctx, keycopy.Marks, c.mark) // a mark that the user may not remove would stay for ever
	if err == nil {
		err = c.set.Add(ctx, keycopy.Marks, c.mark)
	}
	if isDenied(err) {
		t.claim = nil
		return nil
	}
	c.due = err != nil
	return err
}

// endFirstCopy follows the copy of all keys, also if the target has refused some. Programs may use these keys from then on, so
// no other import into their area that was interrupted may continue either.
func (t *Target) endFirstCopy(ctx context.Context) error {
	if t.claim == nil {
		return nil
	}
	overlaps := func(mark string) bool {
		_, area, _ := strings.Cut(mark, beforeArea)
		return selection.Area(area).Overlaps(t.Only.Area())
	}
	if err := t.claim.set.Clear(ctx, keycopy.Marks, t.claim.mark, overlaps); err != nil && !isDenied(err) {
		return err
	}
	t.claim = nil
	return nil
}
