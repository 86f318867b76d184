package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
)

// RestoreOptions describe a restore.
type RestoreOptions struct {
	// Replace allows a cluster that has keys. Those that the backup has are overwritten, and the others stay.
	Replace bool
	// ShiftTTL gives keys the time that they had left at the cut.
	ShiftTTL bool
	// Users stores the users of the backup in the place of those with the same names.
	Users bool
	// Only chooses the keys.
	Only Selection
	// DryRun ends the restore after its checks, before the first write.
	DryRun bool
	Progress
}

// Restored is the result of a restore.
type Restored struct {
	*Content
	// Stored and Expired count the keys of the backup, also those of an earlier run that was interrupted.
	Stored, Expired int64
	// Differing holds the settings in which the cluster differs from the backup.
	Differing []Setting
}

// Restore verifies the backup, and stores its content in the cluster of a node. It continues a restore of the same backup that has not
// finished. If only policies or users could not be set, it returns the result and an error.
func (b *Backup) Restore(ctx context.Context, node client.Login, o RestoreOptions) (*Restored, error) {
	if b.Locked() {
		return nil, fmt.Errorf("%s is encrypted: want --identity with the file of its private key", b.Path())
	}
	c, err := connect(ctx, node)
	if err != nil {
		return nil, err
	}
	defer c.close()
	b.checked = newChecked()
	r := &restoring{RestoreOptions: o, backup: b, cluster: c}
	if err := r.findStart(ctx); err != nil { // so that a refusal does not take hours
		return nil, err
	}
	content, err := b.read(ctx, o.Only, o.meter("verifying", 0, b.Keys), nil)
	if err == nil {
		err = r.findStart(ctx)
	}
	if err == nil {
		err = r.checkRoom(ctx, content)
	}
	if err == nil {
		err = r.checkLedgers(ctx, content)
	}
	var settings map[string]string
	if err == nil {
		settings, err = c.settings(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("%w\nnothing was written", err)
	}
	restored := &Restored{Content: content, Expired: content.dead, Differing: differing(b.Settings, settings)}
	if o.DryRun {
		if !o.ShiftTTL {
			restored.Expired += content.expired
		}
		restored.Stored = content.Keys - restored.Expired
		return restored, nil
	}
	c.begin("restore")
	if err := r.keepTogether(ctx, content.keyspaces); err != nil {
		return nil, err
	}
	if err := r.addLedgers(ctx, content); err != nil {
		return nil, err
	}
	if err := r.storeAll(ctx, content.Keys); err != nil {
		return nil, err
	}
	restored.Stored, restored.Expired = r.done.Stored, restored.Expired+r.done.Expired
	unset := r.setPolicies(ctx, content.keyspaces) // after the keys, because W may need nodes that have not joined yet
	if err := c.record(ctx, "RESTORE", nil); err != nil {
		return nil, unfinished(err)
	}
	if o.Users && content.HasUsers() { // last, because the password of this connection may change
		if _, err := c.do(ctx, "QUORD.USERS", "LOAD", content.users); err != nil {
			unset = errors.Join(unset, fmt.Errorf("the users are not restored: %w", err))
		}
	}
	return restored, unset
}

// CheckTarget returns why the cluster of a node would refuse the restore of a Draft of the backup. named is that of NewDraft.
func (b *Backup) CheckTarget(ctx context.Context, node client.Login, o RestoreOptions, named bool) error {
	c, err := connect(ctx, node)
	if err != nil {
		return err
	}
	defer c.close()
	var s admin.Status
	if err := c.ask(ctx, &s, "QUORD.STATUS"); err != nil || s.Backups.Restore != nil && strings.HasPrefix(s.Backups.Restore.Name, b.Name+atMoment) {
		return err // only the draft tells whether it continues that one
	}
	like := *b
	if like.origin = b.Path(); named {
		like.folder = ""
	}
	return (&restoring{RestoreOptions: o, backup: &like, cluster: c}).findStart(ctx)
}

func unfinished(err error) error {
	return fmt.Errorf("%w\nthe restore is unfinished: the same command continues it, and `quord restore --abandon` gives it up", err)
}

// Abandon makes the cluster of a node forget its unfinished restore, and returns that. The keys stay.
func Abandon(ctx context.Context, node client.Login) (*admin.Restore, error) {
	c, err := connect(ctx, node)
	if err != nil {
		return nil, err
	}
	defer c.close()
	var s admin.Status
	if err := c.ask(ctx, &s, "QUORD.STATUS"); err != nil {
		return nil, err
	}
	if s.Backups.Restore == nil {
		return nil, errors.New("the cluster has no unfinished restore")
	}
	c.begin("restore") // a stalled node must not end a later one
	return s.Backups.Restore, c.record(ctx, "RESTORE", nil)
}

// restoring is a restore under way.
type restoring struct {
	RestoreOptions
	backup   *Backup
	cluster  *cluster
	maxValue int           // of the cluster
	memory   int           // see admin.Status.CommandMemory
	done     admin.Restore // all keys before its position are stored
	waited   bool          // the log says that the restore waits for a move
}

// findStart decides whether the restore begins or continues, or returns why it must not.
func (r *restoring) findStart(ctx context.Context) error {
	var s admin.Status
	if err := r.cluster.ask(ctx, &s, "QUORD.STATUS"); err != nil {
		return err
	}
	if err := format.Number(s.Upgrade.Format).Require(format.Backups, "a restore"); err != nil {
		return err
	}
	keys, err := r.countKeys(ctx)
	if err != nil {
		return err
	}
	r.memory = s.CommandMemory
	r.done = admin.Restore{Name: r.Only.job(r.backup), Chunks: len(r.backup.Chunks), ShiftTTL: r.ShiftTTL}
	// The keys of an earlier run may have been deleted since.
	earlier := s.Backups.Restore
	continues := earlier != nil && earlier.Name == r.done.Name && keys > 0 && keys >= earlier.Lasting && earlier.Chunk >= 0
	switch {
	case earlier != nil && isWhole(earlier.Name) && !r.Only.All(): // its end would make the cluster look complete
		return fmt.Errorf("the restore of %q is unfinished: continue it, or give it up with `quord restore --abandon`", earlier.Name)
	case continues && earlier.ShiftTTL == r.ShiftTTL:
		r.done = *earlier
	case keys > 0 && r.Replace && r.backup.folder != "" && r.backup.Cluster != r.cluster.id && !continues:
		return fmt.Errorf("the backup is of another cluster, and this one has keys (%d): to overwrite them with it, name its folder:%s",
			keys, list([]*Backup{r.backup}))
	case keys == 0 || r.Replace:
	case continues:
		return fmt.Errorf("the unfinished restore has begun with --shift-ttl=%t: want the same, or --replace to begin again", earlier.ShiftTTL)
	case earlier != nil && earlier.Name != r.done.Name:
		return fmt.Errorf("the cluster is not empty (keys: %d), and its unfinished restore is another one, of %q: want that one (with its time for --at), or an empty cluster, or --replace, which keeps its keys", keys, earlier.Name)
	default:
		return fmt.Errorf("the cluster is not empty (keys: %d): want an empty one, or --replace to overwrite the keys that the backup has", keys)
	}
	return nil
}

func (r *restoring) countKeys(ctx context.Context) (keys int64, err error) {
	var commands [][]any
	for db := range record.Databases {
		commands = append(commands, []any{"SELECT", db}, []any{"DBSIZE"})
	}
	replies, err := r.cluster.exchange(ctx, commands)
	for _, reply := range replies {
		if refusal, refused := reply.(client.ReplyError); refused {
			return 0, fmt.Errorf("count the keys of the cluster: %w", refusal)
		}
		n, _ := reply.(int64)
		keys += n
	}
	return keys, err
}

// checkRoom returns an error if the limits of the cluster are too low for the content.
func (r *restoring) checkRoom(ctx context.Context, c *Content) error {
	var limits map[string]string
	if err := r.cluster.ask(ctx, &limits, "CONFIG", "GET", "proto-max-bulk-len", "maxmemory"); err != nil {
		return err
	}
	maxValue, err1 := strconv.Atoi(limits["proto-max-bulk-len"])
	maxMemory, err2 := strconv.ParseInt(limits["maxmemory"], 10, 64)
	_, size := r.backup.data()
	switch err := errors.Join(err1, err2); {
	case err != nil:
		return fmt.Errorf("the limits of the cluster: %w", err)
	case c.maxValue > maxValue:
		return fmt.Errorf("%s is too large for the cluster's --max-value of %d bytes: start its nodes with --max-value %dKiB for the restore",
			c.largest, maxValue, (c.maxValue+1023)>>10)
	case r.memory > 0 && memoryFor(c.longestPart)<<20 > r.memory:
		return fmt.Errorf("%s is too large for the %d MiB that a command may take here: give the nodes more memory, or CONFIG SET %s %dmb",
			c.longestKey, r.memory>>20, eval.MemoryLimit, memoryFor(c.longestPart))
	case maxMemory > 0 && size > maxMemory && r.backup.Match == "" && r.Only.All():
		return fmt.Errorf("the backup has %d bytes of data, and the cluster's maxmemory is %d: raise it", size, maxMemory)
	}
	r.maxValue = maxValue
	return nil
}

// set returns the command that sets policies of the keyspace.
func (k *keyspace) set(policies ...any) []any {
	if k.Prefix == "" {
		return append([]any{"QUORD.KEYSPACE", "SET", "DB", k.DB}, policies...)
	}
	return append([]any{"QUORD.KEYSPACE", "SET", "PREFIX", k.Prefix}, policies...)
}

// keepTogether sets the policies that decide the slots of the keys.
func (r *restoring) keepTogether(ctx context.Context, all []keyspace) error {
	for _, k := range all {
		if !k.Together {
			continue
		}
		if err := r.changeLayout(ctx, k.set("TOGETHER")...); err != nil {
			return fmt.Errorf("a keyspace of the backup cannot be kept together: %w\nno key was written", err)
		}
	}
	return nil
}

// setPolicies sets the policies for reads and writes, and returns the errors of those that the cluster refuses.
func (r *restoring) setPolicies(ctx context.Context, all []keyspace) (unset error) {
	unset = r.setLimits(ctx, all)
	for _, k := range all {
		var policies []any
		if k.Read != "" {
			policies = append(policies, "READ", k.Read)
		}
		if k.W > 0 {
			policies = append(policies, "W", k.W)
		}
		if k.Always {
			policies = append(policies, "WRITABLE", "ALWAYS")
		}
		if policies == nil {
			continue
		}
		if err := r.changeLayout(ctx, k.set(policies...)...); err != nil {
			unset = errors.Join(unset, fmt.Errorf("the policies %v of the keyspace %v are not restored: %w", policies, k.set()[2:], err))
		}
	}
	return unset
}

// setLimits sets the limits, each with a command that no other policy can make fail. The most specific keyspace comes first. Without its
// limit, its keys would be evicted for that of a keyspace around it, so none is set after a failure.
func (r *restoring) setLimits(ctx context.Context, all []keyspace) (unset error) {
	for _, k := range slices.SortedStableFunc(slices.Values(all), func(a, b keyspace) int { return len(b.Prefix) - len(a.Prefix) }) {
		var limit []any
		if k.MaxMemory > 0 {
			limit = append(limit, "MAXMEMORY", k.MaxMemory)
		}
		if k.Eviction != "" {
			limit = append(limit, "MAXMEMORY-POLICY", k.Eviction)
		}
		if limit == nil {
			continue
		}
		err := errors.New("it might cover the keys of a keyspace above: set those limits first")
		if unset == nil {
			err = r.changeLayout(ctx, k.set(limit...)...)
		}
		if err != nil {
			unset = errors.Join(unset, fmt.Errorf("the limit %v of the keyspace %v is not restored: %w", limit, k.set()[2:], err))
		}
	}
	return unset
}
