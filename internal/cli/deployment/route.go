package deployment

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cli/client"
)

const (
	// maxRedirects bounds how often a command is redirected. The pause before an attempt grows by redirectPause, because
	// the nodes learn of a new owner one after the other.
	maxRedirects  = 20
	redirectPause = 10 * time.Millisecond
)

// unit is a command or a transaction, which goes to one server as a whole.
type unit struct {
	commands [][]any
	replies  []any // the part of the result that belongs to the commands
	key      string
	asking   bool // the owner of the slot has answered ASK
}

// units divides a pipeline.
func units(commands [][]any, replies []any) (all []*unit) {
	for len(commands) > 0 {
		n, first := 1, commands[0]
		if first[0] == "MULTI" && len(commands) > 1 {
			n, first = slices.IndexFunc(commands, func(c []any) bool { return c[0] == "EXEC" })+1, commands[1]
			if n == 0 {
				n = len(commands)
			}
		}
		all = append(all, &unit{commands: commands[:n], replies: replies[:n], key: keyOf(first)})
		commands, replies = commands[n:], replies[n:]
	}
	return all
}

// KeyIndex returns the position of the key in a command that the command line sends. It lies behind the end if there is none.
func KeyIndex(command []any) int {
	switch command[0] {
	case "MEMORY", "XINFO", "XGROUP", "BLESS":
		return 2
	case "CONFIG":
		return len(command)
	}
	return 1
}

// keyOf returns the key of such a command. Any master can answer a command without one.
func keyOf(command []any) string {
	at := KeyIndex(command)
	if at >= len(command) {
		return ""
	}
	key, _ := command[at].(string)
	return key
}

// route sends commands to the masters of a Redis Cluster, and follows redirections.
func (d *Deployment) route(ctx context.Context, database int, commands [][]any) ([]any, error) {
	replies := make([]any, len(commands))
	left := units(commands, replies)
	for attempt := 0; len(left) > 0; attempt++ {
		if attempt == maxRedirects {
			return nil, fmt.Errorf("%w: key %q is redirected again and again", ErrChanged, left[0].key)
		}
		if err := client.Pause(ctx, time.Duration(max(attempt-1, 0))*redirectPause); err != nil {
			return nil, err
		}
		v, err := d.current(ctx)
		if err != nil {
			return nil, err
		}
		if left, err = d.sendAll(ctx, v, database, left); err != nil {
			return nil, err
		}
	}
	return replies, nil
}

// sendAll sends one pipeline to each master, and returns the units that were redirected.
func (d *Deployment) sendAll(ctx context.Context, v *view, database int, all []*unit) (redirected []*unit, err error) {
	byServer := map[*Server][]*unit{}
	for _, u := range all {
		p := &v.slots[slot.Of([]byte(u.key))]
		s := p.owner.Server
		if u.asking = u.asking && p.importer.Server != nil; u.asking {
			s = p.importer.Server
		}
		byServer[s] = append(byServer[s], u)
	}
	for s, some := range byServer {
		if err := send(ctx, s, database, some); err != nil {
			return nil, err
		}
		for _, u := range some {
			code := u.redirection()
			if code == "" {
				if err := d.checkCursor(s, u); err != nil {
					return nil, err
				}
				continue
			}
			u.asking, redirected = code == "ASK", append(redirected, u)
			if !u.asking || v.slots[slot.Of([]byte(u.key))].importer.Server == nil {
				d.view = nil
			}
		}
	}
	return redirected, nil
}

// send sends units to a server in one pipeline, and stores their replies.
func send(ctx context.Context, s *Server, database int, all []*unit) error {
	var commands [][]any
	for _, u := range all {
		if u.asking {
			commands = append(commands, []any{"ASKING"})
		}
		commands = append(commands, u.commands...)
	}
	replies, err := s.ask(ctx, database, commands)
	if err != nil {
		return err
	}
	for _, u := range all {
		if u.asking {
			replies = replies[1:]
		}
		replies = replies[copy(u.replies, replies):]
	}
	return nil
}

// redirection returns the code with which the server has declined the unit because its key moves, or "".
func (u *unit) redirection() string {
	for _, reply := range u.replies {
		err, _ := reply.(error)
		if code := client.Code(err); code == "MOVED" || code == "ASK" || code == "TRYAGAIN" {
			return code
		}
	}
	return ""
}

// checkCursor returns an error if a collection has moved while it was read. Its cursor means something else to the new
// server, which would skip elements.
func (d *Deployment) checkCursor(s *Server, u *unit) error {
	command := u.commands[0]
	if command[0] != "HSCAN" && command[0] != "SSCAN" && command[0] != "ZSCAN" {
		return nil
	}
	before := d.cursors[u.key]
	if page, _ := u.replies[0].([]any); len(page) == 2 && page[0] != "0" {
		d.cursors[u.key] = s
	} else {
		delete(d.cursors, u.key)
	}
	if command[2] != "0" && before != nil && before != s {
		return fmt.Errorf("%w: key %q has moved to %s while it was read", ErrChanged, u.key, s.Addr)
	}
	return nil
}
