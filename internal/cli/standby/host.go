package standby

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/moment"
	"github.com/quorddb/quord/internal/cli/target"
	"github.com/quorddb/quord/internal/serving/promotion"
)

// recordTimeout bounds the wait for a node that holds up the keys or a heartbeat.
const recordTimeout = 10 * time.Second

// host is the promotion.Host of the command line.
type host struct {
	ctx      context.Context
	cluster  *target.Quord
	progress backup.Progress
	lasting  bool // the user cannot interrupt it, so it waits only recordTimeout for the registry
}

func newHost(ctx context.Context, c *target.Quord, p backup.Progress) host {
	return host{ctx: ctx, cluster: c, progress: p}
}

func (host) Now() time.Time                { return time.Now() }
func (host) Random() uint64                { return rand.Uint64() }
func (host) Describe(t time.Time) string   { return moment.Format(t) }
func (host) MayPass(err error) bool        { return target.MayPass(err) }
func (host) Forbids(err error) bool        { return target.IsForbidden(err) }
func (h host) Sleep(d time.Duration) error { return client.Pause(h.ctx, d) }
func (h host) Show(line string)            { h.progress.Show(line) }

func (h host) Logf(format string, args ...any) {
	fmt.Fprintf(h.progress.Log, "quord: "+format+"\n", args...)
}

func (h host) Lasting() promotion.Host {
	h.ctx, h.lasting = context.WithoutCancel(h.ctx), true
	return h
}

func (h host) Beside(fn func(promotion.Host)) (stop func()) {
	ctx, cancel := context.WithCancel(h.ctx)
	h.ctx, h.cluster = ctx, h.cluster.Another()
	var running sync.WaitGroup
	running.Go(func() { fn(h) })
	return func() {
		cancel()
		running.Wait()
		h.cluster.Close()
	}
}

// do executes a command. A node that cannot do so may be cut off from the others, so the next command goes to another one.
func (h host) do(ctx context.Context, command ...any) (any, error) {
	reply, err := h.cluster.Do(ctx, command...)
	if target.KindOf(err) == target.Passing {
		h.cluster.Next()
	}
	return reply, err
}

// errSilent is the error after recordTimeout.
type errSilent struct{ error }

func (errSilent) Is(other error) bool { return other == client.ErrUnreachable }

// askRegistry calls fn, which reads or changes the registry.
func (h host) askRegistry(fn func(context.Context) error) error {
	if !h.lasting {
		return fn(h.ctx)
	}
	limited, cancel := context.WithTimeout(h.ctx, recordTimeout)
	defer cancel()
	err := fn(limited)
	if err != nil && limited.Err() != nil && h.ctx.Err() == nil { // the call would say that it was interrupted
		h.cluster.Next()
		return errSilent{h.cluster.Blame(fmt.Errorf("no node has answered within %v", recordTimeout))}
	}
	return err
}

func (h host) Roles() (lowest, highest role.Role, err error) {
	return parseRoles(h.do(h.ctx, "QUORD.STANDBY"))
}

func (h host) Raise(to role.Role) (lowest, highest role.Role, err error) {
	return parseRoles(h.do(h.ctx, "QUORD.STANDBY", int64(to)))
}

func parseRoles(reply any, failure error) (lowest, highest role.Role, err error) {
	if failure != nil {
		return 0, 0, failure
	}
	if _, err := fmt.Sscanf(fmt.Sprint(reply), "[%d %d]", &lowest, &highest); err != nil {
		return 0, 0, fmt.Errorf("QUORD.STANDBY has answered %.100v", reply)
	}
	return lowest, highest, nil
}

func (h host) Records() (admin.Backups, error) {
	var status struct {
		Backups admin.Backups
		Tablets admin.TabletCounts
	}
	err := h.askRegistry(func(ctx context.Context) error { return h.cluster.Ask(ctx, &status, "QUORD.STATUS") })
	if status.Tablets.Unavailable > 0 { // a node that is cut off would give the same records for ever
		h.cluster.Next()
	}
	return status.Backups, err
}

// recordCommands has the words that set each parameter.
var recordCommands = map[string][]any{
	admin.StandbyParameter:   {"QUORD.BACKUP", "STANDBY"},
	admin.DiscardedParameter: {"QUORD.BACKUP", "RECORD", "DISCARDED"},
	admin.PromotionParameter: {"QUORD.STANDBY", "ASK"},
	admin.PromotingParameter: {"QUORD.STANDBY", "ANSWER"},
}

func (h host) Record(parameter string, value any) error {
	b, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return h.askRegistry(func(ctx context.Context) error {
		_, err := h.do(ctx, slices.Concat(recordCommands[parameter], []any{b})...)
		return err
	})
}

func (h host) Begin(job string, check func(admin.Backups) error) error {
	h.cluster.BeginIf(job, check)
	return h.cluster.Try(h.ctx, func(*client.Client) error { return nil })
}
