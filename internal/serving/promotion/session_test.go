package promotion

import (
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/serving/fencing"
	"github.com/quorddb/quord/internal/sim"
)

// session is a node's side of one command. It takes the steps of packages server and node, and goes on when its client has gone.
type session struct {
	*world
	node    *sim.Machine
	core    *core.Core
	attempt uint32
}

func (s *session) ended() bool  { return !s.node.Running() || s.node.Core() != s.core }
func (s *session) stalls() bool { return false } // it waits for its node

func errorOf(reply string) error {
	if text, failed := strings.CutPrefix(reply, "-"); failed {
		return client.ReplyError(strings.TrimSpace(text))
	}
	return nil
}

// execute runs a command on many tablets.
func (s *session) execute(fn func(*fanout.Client) error) (err error) {
	s.wait(s.node.Execute(s.attempt, func(c *fanout.Client) error {
		err = fn(c)
		return err
	}).Over)
	if err != nil {
		return client.ReplyError(err.Error())
	}
	return nil
}

func (s *session) parameters() (all map[string]string) {
	read := false
	s.node.Do(func(c *core.Core) { all, read = c.Membership().Registry().Parameters(), true })
	s.wait(func() bool { return read })
	return all
}

// change changes parameters, and waits a second at most for the node's copy.
func (s *session) change(cmd registry.Command, shown string) (err error) {
	done := false
	s.node.Do(func(c *core.Core) { c.Change(cmd, func(result error) { err, done = result, true }) })
	s.wait(func() bool { return done })
	if err == nil {
		late := s.after(time.Second)
		s.wait(func() bool {
			return late() || s.core.Membership().Registry().Parameters()[shown] == cmd.SetParameters.Values[shown]
		})
	}
	return err
}

// record sets a parameter, unless the attempt is superseded.
func (s *session) record(parameter, value string) error {
	cmd := registry.Command{SetParameters: &registry.SetParameters{Values: map[string]string{parameter: value}}}
	for {
		if s.attempt != 0 {
			cmd.IfAttempt = new(s.parameters()[registry.LatestAttempt])
			if err := s.execute(checkAttempt); err != nil {
				return err
			}
		}
		switch err := s.change(cmd, parameter); {
		case err == nil:
			return nil
		case !errors.Is(err, registry.ErrAttempt):
			return client.ReplyError(err.Error())
		}
	}
}

func checkAttempt(c *fanout.Client) error {
	ask := request.NewCommand(command.CheckAttempt()...)
	ask.Attempt = c.Attempt
	_, err := fanout.Reply(fanout.AskSlot(c, 0, ask))
	return err
}

// begin is QUORD.ATTEMPT BEGIN.
func (s *session) begin(job string) (attempt uint32, err error) {
	err = s.execute(func(c *fanout.Client) (err error) {
		attempt, err = fencing.BeginAttempt(c, []byte(job))
		return err
	})
	if err == nil {
		s.attempts = append(s.attempts, attempt)
		err = s.change(registry.RecordAttempt(attempt, 0), registry.LatestAttempt)
	}
	if err != nil && client.Code(err) != client.ReadOnly {
		return 0, client.ReplyError("TRYAGAIN " + err.Error())
	}
	return attempt, err
}

type roles struct{ lowest, highest role.Role }

// raise is QUORD.STANDBY.
func (s *session) raise(to role.Role, records bool) (r roles, err error) {
	s.promoting = s.promoting || to.IsPromoted()
	err = s.execute(func(c *fanout.Client) (err error) {
		r.lowest, r.highest, err = fencing.RaiseRoles(c, to)
		s.highest, s.mixed = max(s.highest, r.highest), s.mixed || err == nil && r.lowest != r.highest && r.highest.IsPromoted()
		return err
	})
	if err != nil || !records {
		return r, err
	}
	if err := s.change(registry.RecordAttempt(s.rng.Uint32(), r.lowest), registry.LatestAttempt); err != nil {
		return r, client.ReplyError(fencing.Unfinished(err).Error())
	}
	return r, nil
}

// number executes a command whose reply is a number in a string. Null counts as 0.
func (s *session) number(words ...string) (int64, error) {
	p := s.node.PlanAttempt(s.attempt, [][]string{words})
	p.Send()
	s.wait(p.Over)
	lines := strings.Fields(p.Replies[0])
	n, _ := strconv.ParseInt(lines[len(lines)-1], 10, 64)
	return n, errorOf(p.Replies[0])
}
