package operator

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/duration"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/noun"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/fanout"
)

// clusterSetting is a setting that QUORD.SETTING changes in a running cluster.
type clusterSetting struct {
	name string
	// allowed lists the valid values, for error messages.
	allowed string
	valid   func(value []byte) bool
	// change applies the setting and returns a sentence about its effect.
	change func(c call, ctx context.Context, value []byte, dryRun bool) (string, error)
}

// The limits are those of the flags of `quord serve`.
const (
	maxReplicas     = 7
	minReplaceAfter = time.Second
	maxReplaceAfter = 30 * 24 * time.Hour
)

var clusterSettings = []clusterSetting{
	{
		name: "time", allowed: "now", valid: func(value []byte) bool { return is(value, "now") },
		change: func(c call, ctx context.Context, _ []byte, dryRun bool) (string, error) {
			if dryRun {
				return c.setTimeDryRun(ctx)
			}
			return c.setTime(ctx)
		},
	},
	{
		name: "replicas", allowed: "1 to " + strconv.Itoa(maxReplicas),
		valid: func(value []byte) bool {
			n, err := strconv.Atoi(string(value))
			return err == nil && n >= 1 && n <= maxReplicas
		},
		change: call.setReplicas,
	},
	{
		name: "replace-after", allowed: "a duration from 1s to 720h, such as 5m",
		valid: func(value []byte) bool {
			d, err := duration.Parse(string(value))
			return err == nil && d >= minReplaceAfter && d <= maxReplaceAfter
		},
		change: call.setReplaceAfter,
	},
	{name: "format", allowed: "1 to " + strconv.Itoa(int(format.Newest)) + " with this version", valid: knownFormat, change: call.setFormat},
	raiseAfter, multiKey.setting(), pipelines, splitting.setting(), clusterEvents, listedClients, together, keptHistory, leaderZones, memberWeight,
}

// quordSetting implements QUORD.SETTING name value [DRYRUN].
func (c call) quordSetting(args [][]byte, out []byte) []byte {
	if len(args) > 4 || len(args) == 4 && !is(args[3], "dryrun") {
		return resp.AppendError(out, errSyntax+": QUORD.SETTING name value [DRYRUN]")
	}
	allowed := ""
	for _, s := range clusterSettings {
		if !is(args[1], s.name) {
			allowed += " " + s.name
			continue
		}
		if !s.valid(args[2]) {
			return resp.AppendError(out, fmt.Sprintf("ERR %s cannot be %.64q: allowed is %s", s.name, args[2], s.allowed))
		}
		return withAdminTimeout(c, out, func(ctx context.Context) (string, error) { return s.change(c, ctx, args[2], len(args) == 4) })
	}
	return resp.AppendError(out, fmt.Sprintf("ERR there is no setting %.64q: allowed is%s", args[1], allowed))
}

// setReplicas changes the number of replicas of each tablet. The copies are made afterwards.
func (c call) setReplicas(ctx context.Context, value []byte, dryRun bool) (string, error) {
	n, err := strconv.Atoi(string(value))
	if err != nil {
		return "", err
	}
	ring, err := c.cfg.Node.Ring(ctx)
	if err != nil {
		return "", err
	}
	if err := c.cfg.Node.Policies().CheckReplicas(n); err != nil {
		return "", err
	}
	gets := "gets"
	if dryRun {
		gets = "would get"
	} else if err := c.cfg.Node.ChangeSettings(ctx, Settings{Replicas: n}); err != nil {
		return "", err
	}
	answer := fmt.Sprintf("each tablet %s %d instead of %d replicas", gets, n, ring.Replicas)
	if nodes := len(ring.Nodes); n > nodes {
		answer += fmt.Sprintf(" when the cluster has so many nodes; it has %d", nodes)
	}
	return answer, nil
}

// setReplaceAfter changes the time after which the replicas of an unreachable node are copied to other nodes.
func (c call) setReplaceAfter(ctx context.Context, value []byte, dryRun bool) (string, error) {
	d, err := duration.Parse(string(value))
	if err != nil {
		return "", err
	}
	are := "are"
	if dryRun {
		are = "would be"
	} else if err := c.cfg.Node.ChangeSettings(ctx, Settings{ReplaceAfter: d}); err != nil {
		return "", err
	}
	return fmt.Sprintf("the replicas of an unreachable node %s copied to other nodes after %v", are, d), nil
}

// setTime sets the time of all tablets to the clocks of their replicas, a group of tablets at a time. If a tablet
// fails, it continues with the others until ctx ends.
func (c call) setTime(ctx context.Context) (string, error) {
	var first error
	h, done, farthest := c.cfg.NewHost(), 0, int64(0)
	tablets := fanout.Each(h, fanout.Tablets(h.Slots()), request.NewCommand(command.SetTime()...), func(ended []*request.Request) bool {
		for _, r := range ended {
			ahead, err := fanout.Parse(r, command.ParseInteger)
			if err != nil {
				first = cmp.Or(first, err)
				continue
			}
			done++
			if max(ahead, -ahead) > max(farthest, -farthest) {
				farthest = ahead
			}
		}
		return first == nil || ctx.Err() == nil
	})
	if first != nil {
		return "", fmt.Errorf("the time of %d of %s was set; the first of the others answered: %v", done, noun.Count(tablets, "tablet"), first)
	}
	return fmt.Sprintf("the time of %s was set; it was up to %s", noun.Count(done, "tablet"), admin.FormatAhead(farthest)), nil
}

func (c call) setTimeDryRun(ctx context.Context) (string, error) {
	status, err := c.cfg.Node.Status(ctx)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("would set the time of %s anew; it is up to %s", noun.Count(c.cfg.NewHost().Slots().Len(), "tablet"), admin.FormatAhead(status.Time.AheadMillis)), nil
}
