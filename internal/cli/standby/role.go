package standby

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/cli/backup"
)

// keysWork names the job whose attempts write the keys.
const keysWork = "keys"

// standing is what a cluster says about its role.
type standing struct {
	// lowest and role are the lowest and the highest role of a tablet. They differ after a change that was interrupted.
	lowest, role role.Role
	// record is nil unless a follower of this period has stored one.
	record *admin.Standby
	// discarded is admin.Backups.Discarded.
	discarded int64
}

func askStanding(ctx context.Context, c *backup.Cluster) (s standing, err error) {
	s.lowest, s.role, err = askRoles(ctx, c)
	if err == nil && s.lowest.IsStandby() { // this raises no tablet, but a node that has been away first catches up with the registry
		s.lowest, s.role, err = askRoles(ctx, c, int64(s.lowest))
	}
	if err == nil {
		err = s.readRegistry(ctx, c)
	}
	return s, err
}

// readRegistry sets record and discarded.
func (s *standing) readRegistry(ctx context.Context, c *backup.Cluster) error {
	records, err := askRecords(ctx, c)
	s.record, s.discarded = nil, records.Discarded
	if r := records.Standby; r.IsRole() && r.Period == s.role.Period() {
		s.record = r
	}
	return err
}

func askRecords(ctx context.Context, c *backup.Cluster) (admin.Backups, error) {
	var status struct{ Backups admin.Backups }
	err := c.Ask(ctx, &status, "QUORD.STATUS")
	return status.Backups, err
}

// askRoles returns the lowest and the highest role of a tablet. If it is given a role, it first raises them to that.
func askRoles(ctx context.Context, c *backup.Cluster, raised ...any) (lowest, highest role.Role, err error) {
	reply, err := c.Do(ctx, append([]any{"QUORD.STANDBY"}, raised...)...)
	if err != nil {
		return 0, 0, err
	}
	if _, err := fmt.Sscanf(fmt.Sprint(reply), "[%d %d]", &lowest, &highest); err != nil {
		return 0, 0, fmt.Errorf("QUORD.STANDBY has answered %.100v", reply)
	}
	return lowest, highest, nil
}

// raise gives all tablets a role.
func raise(ctx context.Context, c *backup.Cluster, to role.Role) error {
	_, highest, err := askRoles(ctx, c, int64(to))
	if err == nil && highest != to {
		return errors.New("another command has changed the role of the cluster meanwhile")
	}
	return err
}

// promoteTablets makes all tablets of a standby writable. fenced sends a command within the attempt that has written the keys, so no
// tablet is promoted if another attempt has begun since. c has no job.
func promoteTablets(ctx context.Context, c *backup.Cluster, r role.Role, fenced func(command ...any) (any, error)) error {
	_, err := fenced("QUORD.STANDBY") // a tablet that was set back has lost the attempt, and the others must not go ahead
	if err == nil {
		_, err = fenced("QUORD.STANDBY", int64(r.Promoted()))
	}
	if err == nil {
		return nil
	}
	if _, highest, unknown := askRoles(ctx, c); unknown != nil || highest != r.Promoted() {
		return errors.Join(err, unknown)
	}
	return raise(ctx, c, r.Promoted())
}

// The words of QUORD.STANDBY that set admin.Backups.Promotion and Promoting.
const asking, answering = "ASK", "ANSWER"

// tell stores a message about a promotion. nil removes it.
func tell(ctx context.Context, c *backup.Cluster, word string, message *admin.Promotion) error {
	b, err := json.Marshal(message)
	if err == nil {
		_, err = c.Do(ctx, "QUORD.STANDBY", word, b)
	}
	return err
}

// next returns the role with which the cluster follows a source, or why it must not. d is a result of Discard.Use.
func (s standing) next(source string, d Discard) (r role.Role, mustBeEmpty bool, err error) {
	period, flag := s.role.Period(), s.dueDiscard()
	switch {
	case d > 0 && int64(d) >= period:
		return role.Standby(int64(d) + 1), false, nil
	case s.role == 0:
		return role.Standby(1), true, nil
	case !s.role.IsStandby() && (s.lowest != s.role || s.record != nil):
		return 0, false, errors.New("a promotion of this cluster is unfinished: repeat `quord standby promote`")
	case !s.role.IsStandby():
		return 0, false, fmt.Errorf("this cluster was promoted, and programs may have written to it since: want %s to lose these writes. "+
			"With --dry-run, that names them", flag)
	case s.record != nil && s.record.Source != source:
		return 0, false, fmt.Errorf("this standby follows the cluster %s, and the archive is of %s: want %s to replace its keys", s.record.Source, source, flag)
	}
	return s.role, period == 1 && s.record == nil, nil
}

// become gives a cluster the role of a standby, and notes it in o.
func become(ctx context.Context, c *backup.Cluster, o *Options, d Discard) error {
	if c.ID() == o.Source {
		return errors.New("the archive comes from this cluster: want --addr of the standby")
	}
	s, err := askStanding(ctx, c)
	if err != nil {
		return err
	}
	r, mustBeEmpty, err := s.next(fmt.Sprintf("%.8s", o.Source), d)
	if err != nil {
		return err
	}
	if o.role = r; r == s.role {
		o.earlier, o.discard = s.record, s.dueDiscard()
	}
	check := func(present role.Role, log io.Writer) (err error) {
		if o.earlier == nil {
			err = requireNoEarlierTool(ctx, c, log)
		}
		if err == nil && mustBeEmpty {
			err = requireEmpty(ctx, c, s.dueDiscard())
		}
		if err != nil && present.IsStandby() {
			return fmt.Errorf("%w\nthe cluster refuses writes until `quord standby promote --force`", err)
		}
		return err
	}
	err = check(s.role, o.Log)
	if err == nil && s.role == 0 { // later, the cluster refuses the earlier tools at their first use of the set
		err = requireNoCopiedKeys(ctx, c, o)
	}
	if err != nil || o.DryRun {
		return err
	}
	if err := raise(ctx, c, r); err != nil {
		return err
	}
	return check(r, io.Discard) // a client may have written just before
}

func requireEmpty(ctx context.Context, c *backup.Cluster, flag Discard) error {
	keys, err := c.CountKeys(ctx)
	if err != nil || keys == 0 {
		return err
	}
	return fmt.Errorf("the cluster is not empty (keys: %d): want %s to replace its keys. With --dry-run, that names those which would be lost", keys, flag)
}
