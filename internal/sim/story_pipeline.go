package sim

import (
	"errors"
	"fmt"
	"strings"

	"github.com/quorddb/quord/internal/base/admin"
)

// pipeline runs the commands pipeline, plan and send.
func (s *Story) pipeline(f []string) (string, error) {
	verb, name := f[0], ""
	if verb != "pipeline" {
		name, f = arg(f, 1), f[1:]
	}
	if verb != "send" {
		m, err := s.machine(arg(f, 1))
		if err != nil {
			return "", err
		}
		var commands [][]string
		for line := range strings.SplitSeq(strings.Join(f[2:], " "), ";") {
			words := strings.Fields(line)
			if len(words) < 2 {
				return "", fmt.Errorf("want COMMAND KEY and what else it takes, not %q", line)
			}
			commands = append(commands, words)
		}
		s.plans[name] = m.Plan(commands)
	}
	if verb == "plan" {
		return "", nil
	}
	q := s.plans[name]
	if q == nil {
		return "", fmt.Errorf("nothing was planned as %q", name)
	}
	delete(s.plans, name)
	q.Send()
	if !s.w.Until(replyTimeout, q.Over) || q.Replies == nil {
		return "", errors.New("the pipeline has no answer")
	}
	var lines []string
	for _, reply := range q.Replies {
		lines = append(lines, say(reply))
	}
	return fmt.Sprintf("%s\n(%d divided, %d redirected, %d for the text of a script)", strings.Join(lines, "\n"), q.Divided, q.Redirected, q.Supplied), nil
}

// divide splits the tablet of a key, and waits until that is done.
func (s *Story) divide(key string) (string, error) {
	t := s.numberOf(key)
	leader := s.w.Leader(t)
	if leader == nil {
		return "", fmt.Errorf("tablet %d has no leader", t)
	}
	err := errors.New("the split has no end")
	over := false
	p := leader.proc
	p.post(func() { p.core.Split(t, false, func(_ admin.Split, e error) { over, err = true, e }) })
	s.w.Until(replyTimeout, func() bool { return over })
	return plural(s.w.slots.Len(), "tablet"), err
}
