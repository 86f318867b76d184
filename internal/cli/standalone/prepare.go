package standalone

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/migrate"
	"github.com/quorddb/quord/internal/cli/redisconf"
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/redis/eviction"
	"github.com/quorddb/quord/internal/redis/record"
)

// progressEvery is the interval at which an import logs how far it has come.
const progressEvery = 5 * time.Second

// Prepare imports the data of Redis if that is due, and then applies the settings. It is the work of node.Standalone.Prepare.
func (d *Dir) Prepare(ctx context.Context, s *redisconf.Settings, connect func() net.Conn, log *slog.Logger) (err error) {
	login := client.Login{Addr: "this node", Protocol: 2, Through: connect}
	c := client.New(login, 0)
	defer c.Close()
	defer func() { d.prepared = err == nil }()
	if d.source != "" {
		err = d.importData(ctx, login, log)
	} else {
		err = d.checkNewFiles(func(ifUnknown bool) bool { return isEmpty(ctx, c, ifUnknown) }, log)
	}
	if err == nil && (d.RanBefore || d.source != "") {
		err = keepKeys(ctx, c, s, log)
	}
	if err == nil {
		err = applySettings(ctx, c, s)
	}
	if err == nil {
		err = os.RemoveAll(filepath.Join(d.Path, leftFile))
	}
	switch {
	case ctx.Err() != nil:
		if d.source != "" {
			log.Warn("the import is interrupted; the next start begins it again")
		}
		return ctx.Err()
	case err != nil || d.source == "":
		return WithOwner(err, d.redis.path)
	}
	return d.finishImport()
}

func (d *Dir) importData(ctx context.Context, login client.Login, log *slog.Logger) error {
	log.Info("importing the data of Redis; clients are accepted afterwards", "file", d.source)
	d.warnOfUnloaded(d.redis.unusedAOF(), "without appendonly, the import leaves out this file, as Redis does. It may have later writes", log)
	began := time.Now()
	shown := began
	p := migrate.NewProgress(slog.NewLogLogger(log.Handler(), slog.LevelWarn).Writer(), func(line string) {
		if time.Since(shown) >= progressEvery {
			shown = time.Now()
			log.Info("importing", "progress", line)
		}
	})
	to := migrate.NewTarget(login, selection.Keys{})
	defer to.Close()
	if err := migrate.Import(ctx, migrate.File{Path: d.source, LoadTruncated: d.redis.AppendOnly && d.redis.LoadTruncated}, to, p); err != nil {
		return fmt.Errorf("import %s: %w", d.source, err)
	}
	if err := p.Missing(); err != nil {
		return fmt.Errorf("import %s: %w\nthe node does not serve a part of the data. Change these keys in Redis, or leave them out: "+
			"start with another --dir, and run `quord import %[1]s`", d.source, err)
	}
	if omitted := p.OmittedIndexes(); len(omitted) > 0 { // the keys are whole, and libraries create a missing index themselves
		log.Warn("searches in the omitted indexes fail until FT.CREATE defines them again", "count", len(omitted))
	}
	log.Info("imported the data of Redis; its files get further writes only from saves",
		"keys", p.Copied(), "expired", p.Expired, "libraries", p.Libraries, "indexes", p.Indexes,
		"took", time.Since(began).Round(time.Millisecond))
	return nil
}

// isEmpty reports whether the node has no keys. It returns ifUnknown if the node cannot count them now.
func isEmpty(ctx context.Context, c *client.Client, ifUnknown bool) bool {
	for database := range record.Databases {
		replies, err := c.Exchange(ctx, [][]any{{"SELECT", database}, {"DBSIZE"}})
		if err != nil {
			return ifUnknown
		}
		if keys, counted := replies[1].(int64); !counted || keys > 0 {
			return !counted && ifUnknown
		}
	}
	return true
}

// keepKeys takes a limit out of the settings if it comes from the image, is new to the node, and would evict keys. The data may have grown
// under a version or an image that ignored the limit.
func keepKeys(ctx context.Context, c *client.Client, s *redisconf.Settings, log *slog.Logger) error {
	const limitName, policyName = "maxmemory", "maxmemory-policy"
	limit, _ := eviction.ParseLimit(s.Parameters[limitName])
	if !s.OfImage[limitName] && !s.OfImage[policyName] || limit == 0 || eviction.SettingsOf(s.Parameters).Order == eviction.Never {
		return nil
	}
	reply, err := c.Do(ctx, "INFO", "memory")
	if err != nil {
		return fmt.Errorf("read the size of the data: %w", err)
	}
	field := func(name string) string {
		_, rest, _ := strings.Cut(fmt.Sprint(reply), "\n"+name+":")
		value, _, _ := strings.Cut(rest, "\r")
		return value
	}
	stored := map[string]string{limitName: field("maxmemory"), policyName: field("maxmemory_policy")}
	used, known := eviction.ParseLimit(field("used_memory_dataset"))
	unchanged := stored[limitName] == strconv.FormatUint(limit, 10) && strings.EqualFold(stored[policyName], s.Parameters[policyName])
	if unchanged || known && used <= limit && (used > 0 || isEmpty(ctx, c, false)) { // a node whose disk stalls reports 0
		return nil
	}
	log.Warn("the limit from the settings of the image is not applied, because it would evict keys: to apply it, move it to the command",
		"maxmemory", limit, "maxmemory_policy", s.Parameters[policyName], "data_bytes", used)
	for name, value := range stored {
		if s.OfImage[name] {
			s.Parameters[name] = value
		}
	}
	return nil
}

// applySettings replaces the users and the parameters, ends a pause, and takes the work of the start out of the statistics.
func applySettings(ctx context.Context, c *client.Client, s *redisconf.Settings) error {
	set := []any{"CONFIG", "SET"}
	for name, value := range s.Parameters {
		set = append(set, name, value)
	}
	for _, command := range [][]any{{"QUORD.USERS", "LOAD", s.Users, "REPLACE"}, set, {"CLIENT", "UNPAUSE"}, {"SLOWLOG", "RESET"}, {"CONFIG", "RESETSTAT"}} {
		if _, err := c.Do(ctx, command...); err != nil {
			return fmt.Errorf("apply the settings: %w", err)
		}
	}
	return nil
}
