package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/cli/target"
	"github.com/quorddb/quord/internal/front/auth"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
)

// RestoreOptions describe a restore.
type RestoreOptions struct {
	// Replace allows a cluster that has keys or indexes. The backup overwrites the ones that it contains, and the others stay.
	Replace bool
	// ShiftTTL gives keys the time that they had left at the cut.
	ShiftTTL bool
	// Users stores the users of the backup in the place of those with the same names.
	Users bool
	// Only chooses the keys, and their places.
	Only selection.Keys
	// Typed is the moment of a Draft as the user has typed it, or empty.
	Typed string
	// DryRun ends the restore after its checks, before the first write.
	DryRun bool
	Progress
}

// Restored is the result of a restore.
type Restored struct {
	*Content
	// Stored and Expired count the keys of the backup, also those of an earlier run that was interrupted.
	Stored, Expired int64
	// Kept counts the keys that a restore of some keys has left as they were in the cluster.
	Kept int64
	// Others is about the number of keys that the cluster has besides. It is 0 after a restore of some keys.
	Others int64
	// Differing holds the settings in which the cluster differs from the backup.
	Differing []Setting
}

// Restore verifies the backup, and stores its content in the cluster of a node. It continues a restore of the same backup that has not
// finished; one of some keys stores them all again. If it fails after the last key, it returns the result and an error.
func (b *Backup) Restore(ctx context.Context, node client.Login, o RestoreOptions) (*Restored, error) {
	if b.Locked() {
		return nil, fmt.Errorf("%s is encrypted: want --identity with the file of its private key", b.Path())
	}
	c, err := target.Connect(ctx, node)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	b.checked = newChecked()
	r := &restoring{RestoreOptions: o, backup: b, cluster: c, began: time.Now()}
	if err := r.findStart(ctx); err != nil { // so that a refusal does not take hours
		return nil, err
	}
	content, err := r.verify(ctx)
	if err == nil {
		err = r.findStart(ctx)
	}
	if err == nil && content.bitmap != "" {
		err = r.format.Require(format.LongBitmaps, "the bitmap at the "+content.bitmap)
	}
	if err == nil && content.sketch != "" {
		err = r.format.Require(format.Sketches, "the sketch at the "+content.sketch)
	}
	if err == nil && o.Users {
		err = r.checkUsers(content)
	}
	if err == nil {
		err = r.checkRoom(ctx, content)
	}
	if err == nil {
		err = r.checkLedgers(ctx, content)
	}
	if err == nil && o.Only.MissingOnly {
		err = r.spareIndexes(ctx, content)
	}
	if err == nil {
		_, err = r.planIndexes(ctx, content)
	}
	var settings map[string]string
	if err == nil {
		settings, err = askSettings(ctx, c)
	}
	if err != nil {
		return nil, fmt.Errorf("%w\nnothing was written", err)
	}
	restored := &Restored{Content: content, Expired: content.dead, Differing: differing(b.Settings, settings)}
	if o.DryRun && o.Only.MissingOnly {
		if err := r.countMissing(ctx, restored); err != nil {
			return nil, err
		}
		return restored, nil
	}
	if o.DryRun {
		if !o.ShiftTTL {
			restored.Expired += content.expired
		}
		restored.Stored = content.Keys - restored.Expired
		return restored, nil
	}
	c.Begin("restore")
	if err := r.keepTogether(ctx, content.keyspaces); err != nil {
		return nil, err
	}
	if err := r.addLedgers(ctx, content); err != nil {
		return nil, err
	}
	if err := r.storeAll(ctx, content.Keys); err != nil {
		return nil, err
	}
	restored.Stored, restored.Expired, restored.Kept = r.done.Stored, restored.Expired+r.done.Expired, r.kept
	return restored, r.finish(ctx, restored)
}

// finish follows the last key. After an error the restore stays unfinished, so that the same command tries the rest again.
func (r *restoring) finish(ctx context.Context, restored *Restored) (err error) {
	if r.Only.All() {
		var keys int64
		keys, err = CountKeys(ctx, r.cluster)
		restored.Others = max(keys-r.done.Stored, 0)
	}
	err = errors.Join(err, r.createIndexes(ctx, restored.Content))
	err = errors.Join(err, r.setPolicies(ctx, restored.keyspaces)) // after the keys, because W may need nodes that have not joined yet
	err = errors.Join(err, r.checkLimits(ctx, restored.Content, restored.Others))
	if err == nil {
		err = recordEnd(ctx, r.cluster, &r.done)
	}
	if err == nil && r.Users && restored.HasUsers() { // last, because the password of this connection may change
		if _, refused := r.cluster.Do(ctx, "QUORD.USERS", "LOAD", restored.users); refused != nil {
			err = fmt.Errorf("the users are not restored: %w", refused)
		}
	}
	if err != nil {
		return r.fail(ctx, err)
	}
	return nil
}

// CheckTarget returns why the cluster of a node would refuse the restore of a Draft of the backup. named is that of NewDraft.
func (b *Backup) CheckTarget(ctx context.Context, node client.Login, o RestoreOptions, named bool) error {
	c, err := target.Connect(ctx, node)
	if err != nil {
		return err
	}
	defer c.Close()
	var s admin.Status
	if err := c.Ask(ctx, &s, "QUORD.STATUS"); err != nil {
		return err
	}
	if u := among(o.Only, s.Backups.Restore); u != nil && strings.HasPrefix(u.Name, b.Name+atMoment) {
		return nil // only the draft tells whether it continues that one
	}
	like := *b
	if like.origin = b.Path(); named {
		like.folder = ""
	}
	return (&restoring{RestoreOptions: o, backup: &like, cluster: c}).findStart(ctx)
}

// fail records how far the restore has come, and adds the way on to its error.
func (r *restoring) fail(ctx context.Context, err error) error {
	ctx, cancel := afterwards(ctx)
	defer cancel()
	done := r.done
	if !r.Only.All() { // programs go on meanwhile, within their limits
		done.KeyspaceExcess = 0
	}
	_ = r.recordProgress(ctx, done) // otherwise the next run repeats some keys
	effect := ""
	if done.Loading {
		effect = ", so commands on keys answer LOADING"
	}
	return fmt.Errorf("%w\nthe restore is unfinished%s: the same command continues it, and `quord restore --abandon` gives it up", err, effect)
}

// Abandon makes the cluster of a node forget its latest unfinished restore, or else its standby, and returns that one. The keys stay.
// For a standby it first calls endCopy with its source.
func Abandon(ctx context.Context, node client.Login, endCopy func(source string) error) (*admin.Restore, *admin.Standby, error) {
	c, err := target.Connect(ctx, node)
	if err != nil {
		return nil, nil, err
	}
	defer c.Close()
	var s admin.Status
	if err := c.Ask(ctx, &s, "QUORD.STATUS"); err != nil {
		return nil, nil, err
	}
	switch b := s.Backups; {
	case b.Restore != nil:
		if err := c.Mark(ctx); err != nil {
			return nil, nil, err
		}
		c.Begin("restore") // a stalled node must not end a later one
		return b.Restore, nil, recordEnd(ctx, c, b.Restore)
	case b.Standby.IsRole():
		return nil, nil, errors.New("this standby refuses writes until `quord standby promote`")
	case b.Standby != nil:
		if err := endCopy(b.Standby.Source); err != nil {
			return nil, nil, err
		}
		return nil, b.Standby, c.Record(ctx, "STANDBY", nil)
	}
	return nil, nil, errors.New("the cluster has no unfinished restore, and is no standby")
}

// restoring is a restore under way.
type restoring struct {
	RestoreOptions
	backup   *Backup
	cluster  *target.Quord
	began    time.Time
	keys     int64         // of the cluster, before this run; only a restore of all keys counts them
	isEmpty  bool          // a restore of some keys has looked for those of its selection, and found none
	place    *newPlace     // of a restore of some keys
	kept     int64         // see Restored.Kept
	format   format.Number // of the cluster
	evicts   bool          // the cluster has a maxmemory and a policy of eviction
	maxValue int           // of the cluster
	memory   int           // see admin.Status.CommandMemory
	done     admin.Restore // all keys before its position are stored
	waited   bool          // the log says that the restore waits for a move
}

// findStart decides whether the restore begins or continues, or returns why it must not.
func (r *restoring) findStart(ctx context.Context) error {
	var s admin.Status
	if err := r.cluster.Ask(ctx, &s, "QUORD.STATUS"); err != nil {
		return err
	}
	if err := format.Number(s.Upgrade.Format).Require(format.Backups, "a restore"); err != nil {
		return err
	}
	if err := r.checkChoice(s.Backups.Restore); err != nil {
		return err
	}
	if err := checkBeside(r.Only, s.Backups.Restore); err != nil {
		return err
	}
	r.memory, r.format = s.CommandMemory, format.Number(s.Upgrade.Format)
	name := r.backup.Name + markOf(r.Only)
	if r.Replace && !r.Only.All() {
		name += replacing
	}
	r.done = admin.Restore{Name: name + r.typedMark(), Chunks: len(r.backup.Chunks), ShiftTTL: r.ShiftTTL}
	if !r.Only.All() {
		return r.findStartOfSome(ctx, s.Backups.Restore)
	}
	keys, err := CountKeys(ctx, r.cluster)
	if err != nil {
		return err
	}
	r.keys = keys
	earlier := cmp.Or(among(r.Only, s.Backups.Restore), s.Backups.Restore)
	r.done.Loading = r.format.Has(format.LoadingRestores) && (keys == 0 || earlier.IsLoading())
	repeats := earlier != nil && sameJob(earlier, &r.done)
	// The keys of an earlier run may have been deleted since.
	continues := repeats && keys > 0 && keys >= earlier.Lasting && earlier.Chunk >= 0
	switch {
	case continues && earlier.ShiftTTL == r.ShiftTTL:
		r.done = *earlier
	case keys > 0 && r.Replace && r.isGuessed() && !continues:
		return r.guessedError(keys)
	case keys == 0 || r.Replace:
	case continues:
		return shiftError(earlier)
	case earlier != nil && !repeats:
		return fmt.Errorf("the cluster is not empty (keys: %d), and its unfinished restore is another one, of %q: want that one (with its time for --at), or an empty cluster, or --replace, which keeps its keys", keys, earlier.Name)
	default:
		return notEmpty(keys)
	}
	return nil
}

// isGuessed reports whether the backup is of another cluster, and was only chosen as the latest one.
func (r *restoring) isGuessed() bool {
	return r.backup.folder != "" && r.backup.Cluster != r.cluster.ID()
}

func (r *restoring) guessedError(keys int64) error {
	return fmt.Errorf("the backup is of another cluster, and this one has keys (%d): to store it here all the same, name its folder:%s",
		keys, list([]*Backup{r.backup}))
}

func shiftError(earlier *admin.Restore) error {
	return fmt.Errorf("the unfinished restore has begun with --shift-ttl=%t: want the same, or --replace to begin again", earlier.ShiftTTL)
}

// checkStillEmpty follows the first record of a restore. Programs could write until then, and the restore would overwrite their keys.
func (r *restoring) checkStillEmpty(ctx context.Context) error {
	if !r.done.Loading || r.keys > 0 || r.Replace {
		return nil
	}
	keys, err := CountKeys(ctx, r.cluster)
	if err == nil && keys == 0 {
		return nil
	}
	if err == nil {
		err = notEmpty(keys)
	}
	ctx, cancel := afterwards(ctx)
	defer cancel()
	if ended := recordEnd(ctx, r.cluster, &r.done); ended != nil {
		return r.fail(ctx, errors.Join(err, ended))
	}
	return err
}

func notEmpty(keys int64) error {
	return fmt.Errorf("the cluster is not empty (keys: %d): want an empty one, --missing-only for the absent keys, or --replace to overwrite the others too", keys)
}

// CountKeys returns the number of keys in all databases.
func CountKeys(ctx context.Context, c *target.Quord) (keys int64, err error) {
	var commands [][]any
	for db := range record.Databases {
		commands = append(commands, []any{"SELECT", db}, []any{"DBSIZE"})
	}
	replies, err := c.Exchange(ctx, commands)
	for _, reply := range replies {
		if refusal, refused := reply.(client.ReplyError); refused {
			return 0, fmt.Errorf("count the keys of the cluster: %w", refusal)
		}
		n, _ := reply.(int64)
		keys += n
	}
	return keys, err
}

// checkUsers returns an error if the format of the cluster cannot store a user of the content.
func (r *restoring) checkUsers(c *Content) (err error) {
	users, _ := command.RuleTable().ParseFile(c.users, auth.HashLike) // a newer node may know further rules
	for _, u := range users {
		if u.Limits != nil {
			err = cmp.Or(err, r.format.Require(format.UserLimits, fmt.Sprintf("the limit of the user %q (--users)", u.Name)))
		}
		if u.RestrictsDatabases() {
			err = cmp.Or(err, r.format.Require(format.DatabaseRules, fmt.Sprintf("the rule about databases of the user %q (--users)", u.Name)))
		}
	}
	return err
}

// checkRoom returns an error if the limits of the cluster are too low for the content.
func (r *restoring) checkRoom(ctx context.Context, c *Content) error {
	var limits map[string]string
	if err := r.cluster.Ask(ctx, &limits, "CONFIG", "GET", "proto-max-bulk-len", "maxmemory", "maxmemory-policy"); err != nil {
		return err
	}
	maxValue, err1 := strconv.Atoi(limits["proto-max-bulk-len"])
	maxMemory, err2 := strconv.ParseInt(limits["maxmemory"], 10, 64)
	_, size := r.backup.data()
	r.evicts = evicts(maxMemory, limits["maxmemory-policy"])
	r.askForLeeway(c, maxMemory)
	exceeds := maxMemory > 0 && size > maxMemory && r.backup.Match == "" && r.Only.All()
	switch err := errors.Join(err1, err2); {
	case err != nil:
		return fmt.Errorf("the limits of the cluster: %w", err)
	case c.maxValue > maxValue:
		return fmt.Errorf("%s is too large for the cluster's --max-value of %d bytes: start its nodes with --max-value %dKiB for the restore",
			c.largest, maxValue, (c.maxValue+1023)>>10)
	case r.memory > 0 && memoryFor(c.longestPart)<<20 > r.memory:
		return fmt.Errorf("%s is too large for the %d MiB that a command may take here: give the nodes more memory, or CONFIG SET %s %dmb",
			c.longestKey, r.memory>>20, eval.MemoryLimit, memoryFor(c.longestPart))
	case exceeds && r.done.ClusterExcess == 0:
		return fmt.Errorf("the backup has %d bytes of data, and the cluster's maxmemory is %d: raise it", size, maxMemory)
	case exceeds:
		fmt.Fprintf(r.Log, "quord: warning: the backup has %d bytes of data, and maxmemory is %d: after the restore, the cluster is as full as its source was\n", size, maxMemory)
	}
	r.maxValue = maxValue
	return nil
}
