package migrate

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/cli/deployment"
	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/cli/target"
)

// notifySetting makes a server publish the changes of its keys. A restart resets it.
const notifySetting = "notify-keyspace-events"

// feed collects the changed keys of all masters of a source.
type feed struct {
	only    selection.Keys
	log     io.Writer
	watched []watched
	before  map[*deployment.Server]string // the values of notifySetting that the feed has replaced
	warned  bool                          // about a master that may not publish its changes
}

// watched is a master with its subscription.
type watched struct {
	deployment.Master
	*watcher
	publishes bool                   // notifySetting is known to include all changes
	silent    string                 // see silentCalls
	writes    map[keycopy.Type]int64 // see silentWrites; a comparison has followed these
}

// silentCommands may change keys without a notification, or keep others from being sent or counted.
var silentCommands = []string{"flushall", "flushdb", "swapdb", "debug", "replicaof", "slaveof", "config|set", "config|resetstat"}

// silentCalls returns a text that changes when a server executes one of silentCommands. It is empty if the server does not count
// them, or is a replica, whose master may replace all keys.
func silentCalls(ctx context.Context, s *deployment.Server) (string, error) {
	counts, err := s.Info(ctx, "commandstats")
	if target.KindOf(err) == target.Refused || err == nil && len(counts) == 0 {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	if replication, err := s.Info(ctx, "replication"); replication["role"] != "master" {
		return "", err
	}
	var calls []string
	for _, name := range silentCommands {
		n, _, _ := strings.Cut(counts["cmdstat_"+name], ",")
		calls = append(calls, n)
	}
	return fmt.Sprint(calls), nil
}

func newFeed(only selection.Keys, log io.Writer) *feed {
	return &feed{only: only, log: log, before: map[*deployment.Server]string{}}
}

func publishesAll(value string) bool {
	return strings.Contains(value, "E") && strings.Contains(value, "A")
}

// covers reports whether the feed has watched exactly these masters without a gap.
func (f *feed) covers(ctx context.Context, masters []deployment.Master) (bool, error) {
	same := func(w watched, m deployment.Master) bool {
		return w.Server == m.Server && w.Run == m.Run && !w.broken()
	}
	if !slices.EqualFunc(f.watched, masters, same) {
		return false, nil
	}
	for _, w := range f.watched {
		if !w.publishes {
			continue
		}
		if value, _, err := setting(ctx, w.Server, notifySetting); !publishesAll(value) {
			return false, err
		}
		if calls, err := silentCalls(ctx, w.Server); calls != w.silent || err != nil {
			return false, err
		}
	}
	return true, nil
}

// masters returns the watched ones.
func (f *feed) masters() (all []deployment.Master) {
	for _, w := range f.watched {
		all = append(all, w.Master)
	}
	return all
}

// attach watches these masters from now on, unless the feed covers them already.
func (f *feed) attach(ctx context.Context, masters []deployment.Master) error {
	if covered, err := f.covers(ctx, masters); covered || err != nil {
		return err
	}
	f.detach()
	for _, m := range masters {
		publishes, err := f.enable(ctx, m.Server)
		if err != nil {
			return err
		}
		w, err := watch(ctx, m.Server, f.only)
		if err != nil {
			return fmt.Errorf("subscribe to the changes of keys: %w", err)
		}
		var writes map[keycopy.Type]int64
		silent, err := silentCalls(ctx, m.Server)
		if silent != "" {
			writes, err = silentWrites(ctx, m)
		}
		if err != nil {
			w.close()
			return err
		}
		f.watched = append(f.watched, watched{m, w, publishes, silent, writes})
		if !publishes && !f.warned {
			f.warned = true
			fmt.Fprintf(f.log, "%s refuses to tell or set %s, so all keys are compared again and again; "+
				"changes arrive sooner if it contains E and A\n", m.Addr, notifySetting)
		}
	}
	return nil
}

// enable makes a server publish all changes of its keys. It returns false if the server refuses.
func (f *feed) enable(ctx context.Context, s *deployment.Server) (bool, error) {
	value, known, err := setting(ctx, s, notifySetting)
	if !known || publishesAll(value) {
		return known, err
	}
	f.before[s] = value // the command may be applied although it fails
	_, err = s.Do(ctx, "CONFIG", "SET", notifySetting, value+"EA")
	if target.KindOf(err) == target.Refused {
		delete(f.before, s)
		return false, nil
	}
	return err == nil, err
}

// reliable reports whether all masters are known to publish all their changes. Quord, which has no Run, is not: a
// leader that fails loses notifications while the subscription at another node goes on.
func (f *feed) reliable() bool {
	return !slices.ContainsFunc(f.watched, func(w watched) bool { return !w.publishes || w.Run == "" })
}

// exact reports whether the feed is reliable, and covers also notices the commands without a notification.
func (f *feed) exact() bool {
	return f.reliable() && !slices.ContainsFunc(f.watched, func(w watched) bool { return w.silent == "" })
}

// take returns the new names of the chosen keys that have changed since the last call, by database.
// all is true if others may have changed, too.
func (f *feed) take() (keys map[int][]string, all bool) {
	keys = map[int][]string{}
	for _, w := range f.watched {
		all = w.take(keys) || w.broken() || all
	}
	return keys, all
}

// written reports whether programs have written since the last call of take.
func (f *feed) written() bool {
	return slices.ContainsFunc(f.watched, func(w watched) bool { return w.written() })
}

// catchUp waits until the messages of all writes so far have arrived.
func (f *feed) catchUp() {
	for _, w := range f.watched {
		w.catchUp()
	}
}

func (f *feed) detach() {
	for _, w := range f.watched {
		w.close()
	}
	f.watched = nil
}

// close ends the subscriptions and restores the servers' settings.
func (f *feed) close(ctx context.Context) {
	f.detach()
	for s, value := range f.before {
		if _, err := s.Do(ctx, "CONFIG", "SET", notifySetting, value); err != nil {
			fmt.Fprintf(f.log, "%s may have %s still set to %q, before it was %q: %v\n", s.Addr, notifySetting, value+"EA", value, err)
		}
	}
}
