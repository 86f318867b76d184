package promotion

import (
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/role"
)

// Terms describe the work of one follower.
type Terms struct {
	// Source is the beginning of the id of the cluster that the archive comes from, and End the archive's latest moment.
	Source string
	End    time.Time
	// These are the flags of the follower.
	Users, Keyspaces, NoIndexes, DryRun bool

	// Become or a Promotion set the other fields. Earlier is the record of the period's last follower, or nil.
	Role    role.Role
	Earlier *admin.Standby
	// Takeover is set if the follower is part of a promotion. It then promotes the cluster after its first copy.
	Takeover *admin.Promotion
	discard  Discard // would give up Earlier
}

// Become gives a cluster the role of a standby, and completes the terms. d is a result of Discard.Use.
func Become(h Host, countKeys func() (int64, error), t *Terms, d Discard) error {
	if !t.DryRun {
		if err := yieldToTakeover(h); err != nil {
			return err
		}
	}
	s, err := askStanding(h)
	if err != nil {
		return err
	}
	r, mustBeEmpty, err := s.next(t.Source, d)
	if err != nil {
		return err
	}
	if t.Role = r; r == s.role {
		t.Earlier, t.discard = s.record, s.dueDiscard()
	}
	check := func(present role.Role) error {
		if !mustBeEmpty {
			return nil
		}
		err := requireEmpty(countKeys, s.dueDiscard())
		if err != nil && present.IsStandby() {
			return fmt.Errorf("%w\nthe cluster refuses writes until `quord standby promote --force`", err)
		}
		return err
	}
	if err := check(s.role); err != nil || t.DryRun {
		return err
	}
	if err := raise(h, r); err != nil {
		return err
	}
	return check(r) // a client may have written just before
}

func requireEmpty(countKeys func() (int64, error), flag Discard) error {
	keys, err := countKeys()
	if err != nil || keys == 0 {
		return err
	}
	return fmt.Errorf("the cluster is not empty (keys: %d): want %s to replace its keys. With --dry-run, that names those which would be lost", keys, flag)
}

// CheckMoment returns an error if the end of the archive would set the standby back. A forced promotion only gets a warning.
func (t *Terms) CheckMoment(h Host) error {
	if t.Earlier == nil || t.End.UnixMilli() >= t.Earlier.Latest() {
		return nil
	}
	behind := fmt.Sprintf("the archive ends at %s, and the standby has changes until %s", h.Describe(t.End), h.Describe(timeOf(t.Earlier.Latest())))
	switch {
	case t.Takeover == nil:
		return fmt.Errorf("%s: want a complete archive, or %s to lose the later changes", behind, t.discard)
	case !t.Takeover.Force:
		return fmt.Errorf("%s: want a complete archive, --force without SOURCE to keep the later changes, or SOURCE and --force to lose them", behind)
	}
	h.Logf("warning: %s, so it is set back", behind)
	return nil
}
