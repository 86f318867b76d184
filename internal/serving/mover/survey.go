package mover

import (
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving"
)

const (
	// MaxKey is the size in bytes of the largest value that is moved.
	MaxKey = 32 << 20
	// largeKey is the size from which a key moves before the others, so that it has no time to outgrow MaxKey.
	largeKey = 4 << 20
	// maxSurveys bounds the surveys at the same time.
	maxSurveys = 8
)

// Size counts keys, and the bytes of their names and values.
type Size struct{ Keys, Bytes int64 }

// Survey describes a move that has not begun.
type Survey struct {
	// Begin is the command for the registry, with what the survey has found.
	Begin registry.BeginMove
	// Size is that of all keys that would move, and Families that of those that would join each family.
	Size
	Families map[string]Size
}

type survey struct {
	walk
	found Survey
	err   error
	done  func(Survey, error)
}

// Survey counts the keys of a move, and calls done once. The error is the refusal of the registry, or names a key that cannot move.
func (m *Mover) Survey(begin registry.BeginMove, done func(Survey, error)) {
	r := m.node.Members.Registry()
	if r == nil || m.node.Slots() == nil {
		done(Survey{}, serving.ErrNoRing)
		return
	}
	planned, refusal := r.Plan(&begin)
	switch {
	case refusal != nil:
		done(Survey{}, refusal)
		return
	case !planned.IsMoving():
		done(Survey{Begin: begin}, nil)
		return
	case len(m.surveys) >= maxSurveys:
		done(Survey{}, errors.New("too many keyspaces are being changed: try again in a moment"))
		return
	}
	s := &survey{found: Survey{Begin: begin, Families: map[string]Size{}}, done: done}
	arrived := planned.Arrived()
	s.walk = walk{
		node: m.node, version: begin.Version, query: command.UnmovedQuery{Count: eval.ScanBound, Planned: planned},
		listed: func(p *part, u *command.Unmoved) { s.add(arrived, u); s.pass(p, u) },
		failed: func(_ *part, err error) { s.fail(err) },
	}
	s.begin(slot.All)
	m.surveys = append(m.surveys, s)
}

func (s *survey) add(arrived *slot.Layout, u *command.Unmoved) {
	for _, k := range u.Keys {
		if problem := obstacle(u.Database, k, MaxKey); problem != "" {
			s.fail(errors.New(problem))
		}
		if k.Size < 0 {
			continue
		}
		f, bytes := &s.found, int64(len(k.Name))+k.Size
		f.Size = Size{f.Keys + 1, f.Bytes + bytes}
		f.Begin.Keys, f.Begin.Large = f.Keys, f.Begin.Large || k.Size >= largeKey
		if family := arrived.FamilyOf(u.Database, k.Name); family != "" {
			f.Families[family] = Size{f.Families[family].Keys + 1, f.Families[family].Bytes + bytes}
		}
	}
}

func (s *survey) fail(err error) {
	if f := new(*request.Failure); errors.As(err, f) && (*f).Outcome == request.Moved {
		err = errors.New("the keyspaces have changed while the keys were counted: try again")
	}
	if s.err == nil {
		s.err = err
	}
}

// obstacle returns why a key cannot move, or "". limit is the size of the largest value that can.
func obstacle(database uint8, k command.UnmovedKey, limit int64) string {
	var problem string
	switch {
	case k.Size > limit:
		problem = fmt.Sprintf("has %d bytes, and only values up to %d MiB can move", k.Size, limit>>20)
	case k.Size == command.UnfinishedKey:
		problem = "is being stored by a restore or an import, or one has left it unfinished: wait, or replace it by SET"
	case k.Size == command.StrandedKey:
		problem = "was left in another slot by a recovery, and would replace the key of that name: try again when `quord status` is healthy. " +
			"If the recovery was before format 3, export the database, flush it, and import it"
	default:
		return ""
	}
	return aboutKey(database, k.Name, problem)
}

func aboutKey(database uint8, name []byte, problem string) string {
	return fmt.Sprintf("the key %.128q of database %d %s", name, database, problem)
}
