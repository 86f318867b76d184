package archive

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/bucket"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/resp"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

var quiet = backup.Progress{Log: io.Discard, Show: func(string) {}}

// fakeCluster has two tablets, and a feed that is late, so that it never passes through a cut. Its backups have the strings that a test has
// put into keys, and the counters of count.
type fakeCluster struct {
	t    *testing.T
	dest bucket.Bucket
	log  strings.Builder // of the follower; guarded by mu

	mu      sync.Mutex
	feed    []history.Transaction // each piece of a long one is an element
	written []int64               // for each element, by a right clock
	skew    time.Duration         // of the tablets' clocks
	index   [2]uint64
	trimmed int // elements of feed
	keys    map[string]fakeKey
	cut     map[string]fakeKey
	users   string
	indexes [][]string // of its backups
	format  int
	record  admin.Archive
	stalled bool // QUORD.CHANGES gets no reply
	refused int  // calls with WITHCAUSES
}

type fakeKey struct {
	value    string
	expireAt int64
}

const (
	upperTablet = 8192
	feedDelay   = 700 // milliseconds
)

// inCluster runs a story in virtual time, and returns its cluster.
func inCluster(t *testing.T, story func(*fakeCluster)) *fakeCluster {
	sealed, err := backup.Seal(nil, nil) // the coders outlive the bubble
	must(t, err)
	_, err = backup.Unseal(sealed, nil)
	must(t, err)
	c := &fakeCluster{dest: bucket.Dir(t.TempDir()), keys: map[string]fakeKey{}}
	synctest.Test(t, func(t *testing.T) {
		c.t = t
		story(c)
		time.Sleep(time.Minute) // the timers end
	})
	c.t = t
	return c
}

func (c *fakeCluster) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.log.Write(b)
}

// follow starts a follower.
func (c *fakeCluster) follow(o FollowOptions) (stop func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	if o.Every == 0 {
		o.Every = time.Hour
	}
	o.Progress, o.Taken = backup.Progress{Log: c, Show: quiet.Show}, func(*backup.Backup, int) {}
	ended := make(chan error)
	go func() { ended <- Follow(ctx, client.Login{Addr: "fake", Through: c.connect}, c.dest, o) }()
	time.Sleep(time.Second)
	return func() {
		time.Sleep(3 * time.Second)
		cancel()
		must(c.t, <-ended)
	}
}

// write adds a transaction, and lets time pass. A command may begin with its database, and end with its cause. "|" ends a piece.
func (c *fakeCluster) write(tablet int, commands ...string) history.Transaction {
	defer time.Sleep(300 * time.Millisecond)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.index[tablet]++
	t := history.Transaction{Position: history.Position{Tablet: uint32(tablet * upperTablet), Index: c.index[tablet]}, Time: c.now()}
	for _, text := range commands {
		if text == "|" {
			t.More = true
			c.feed = append(c.feed, t)
			t.More, t.Commands = false, nil
			continue
		}
		var command history.Command
		for i, word := range strings.Split(text, " ") {
			if n, err := strconv.Atoi(word); i == 0 && err == nil {
				command.Database = uint8(n)
			} else if cause, ok := causes[word]; ok {
				command.Cause = cause
			} else {
				command.Args = append(command.Args, []byte(word))
			}
		}
		if string(command.Args[0]) == "INCR" {
			n, _ := strconv.Atoi(c.keys[string(command.Args[1])].value)
			c.keys[string(command.Args[1])] = fakeKey{value: strconv.Itoa(n + 1)}
		}
		t.Commands = append(t.Commands, command)
	}
	for c.feed = append(c.feed, t); len(c.written) < len(c.feed); {
		c.written = append(c.written, time.Now().UnixMilli())
	}
	return t
}

func (c *fakeCluster) now() int64 { return time.Now().Add(c.skew).UnixMilli() }

func (c *fakeCluster) locked(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
}

// pass moves a cursor behind an element of the feed.
func pass(cursor *history.Cursor, t history.Transaction) {
	cursor.Tablets[t.Position.Tablet/upperTablet] = t.Position
	if cursor.Inside = (history.Inside{Position: t.Position, Time: t.Time, Pieces: cursor.Inside.Pieces + 1}); !t.More {
		cursor.Inside = history.Inside{}
	}
}

func (c *fakeCluster) changes(text string, appendReply func(*history.Reply, []byte) []byte) []byte {
	cursor, _ := history.ParseCursor(text)
	n := 0
	for n < len(c.feed) && cursor.Has(c.feed[n].Position) && c.feed[n].Position != cursor.Inside.Position {
		n++
	}
	n += int(cursor.Inside.Pieces)
	if n < c.trimmed {
		return []byte("-GAP the changes are trimmed\r\n")
	}
	r := history.Reply{Until: c.now() - feedDelay}
	for more := false; n < len(c.feed) && c.written[n] <= time.Now().UnixMilli()-feedDelay && !more; n++ {
		r.Transactions, more = append(r.Transactions, c.feed[n]), c.feed[n].More
		pass(&cursor, c.feed[n])
	}
	if n < len(c.feed) {
		r.Until = min(r.Until, c.feed[n].Time)
	}
	r.Cursor = cursor.String()
	return appendReply(&r, nil)
}

func (c *fakeCluster) page(tablet string) []byte {
	var items []byte
	if tablet == "0" && c.indexes != nil {
		items = parts.Indexes(c.indexes).Append(items)
	}
	for _, name := range slices.Sorted(maps.Keys(c.cut)) {
		var b parts.Builder
		if b.Begin(parts.String, 0, c.cut[name].expireAt); tablet == "0" {
			items = parts.Key{Name: []byte(name), Part: append(b.End(true), c.cut[name].value...)}.AppendItem(items)
		}
	}
	return resp.AppendBulk(resp.AppendBulk([]byte("*2\r\n"), parts.Cursor{Section: parts.End}.Append(nil)), items)
}

func (c *fakeCluster) answer(args []string) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch name := strings.Join(args[:min(len(args), 2)], " "); {
	case name == "QUORD.RING":
		return tree(map[string]any{"cluster": "0123456789abcdef"})
	case name == "QUORD.STATUS":
		return tree(map[string]any{"settings": map[string]string{"history": "1h"}, "upgrade": map[string]int{"format": c.format}})
	case name == "QUORD.BACKUP CUT":
		c.cut = maps.Clone(c.keys)
		c.index[0]++ // a cut is an entry in each log, which the feed does not show
		c.index[1]++
		cursor := history.Cursor{History: 1, Tablets: []history.Position{{Index: c.index[0]}, {Tablet: upperTablet, Index: c.index[1]}}}
		now, nodes := c.now(), []string{"node"}
		return tree(admin.Cut{Cursor: cursor.String(), Tablets: []admin.CutTablet{
			{Slots: [2]int{0, upperTablet - 1}, TimeMillis: now, Nodes: nodes}, {Slots: [2]int{upperTablet, 16383}, TimeMillis: now, Nodes: nodes},
		}})
	case name == "QUORD.BACKUP READ":
		return c.page(args[3])
	case name == "QUORD.BACKUP ARCHIVED":
		if err := json.Unmarshal([]byte(args[2]), &c.record); err != nil {
			c.t.Error(err)
		}
	case name == "QUORD.USERS DUMP":
		return resp.AppendBulk(nil, c.users)
	case args[0] == "QUORD.CHANGES" && c.stalled:
		return nil
	case args[0] == "QUORD.CHANGES" && !slices.Contains(args, "WITHCAUSES"):
		return c.changes(args[1], (*history.Reply).Append)
	case args[0] == "QUORD.CHANGES" && c.format < 7:
		c.refused++
		return []byte("-ERR syntax error\r\n")
	case args[0] == "QUORD.CHANGES":
		return c.changes(args[1], (*history.Reply).AppendWithCauses)
	}
	return []byte("%0\r\n")
}

// tree returns a value in RESP3 with the names of its JSON.
func tree(value any) (out []byte) {
	switch v := value.(type) {
	case string:
		return resp.AppendBulk(nil, v)
	case float64:
		return resp.AppendInt(nil, int64(v))
	case []any:
		out = resp.AppendArray(nil, len(v))
		for _, element := range v {
			out = append(out, tree(element)...)
		}
		return out
	case map[string]any:
		out = fmt.Appendf(nil, "%%%d\r\n", len(v))
		for name, element := range v {
			out = append(resp.AppendBulk(out, name), tree(element)...)
		}
		return out
	}
	b, _ := json.Marshal(value)
	var plain any
	_ = json.Unmarshal(b, &plain)
	return tree(plain)
}

func (c *fakeCluster) connect() net.Conn {
	near, far := net.Pipe()
	go func() {
		defer far.Close()
		for commands := resp.NewReplyReader(far, 1<<20); ; {
			command, err := commands.Read()
			if err != nil {
				return
			}
			var args []string
			for _, word := range command.Elems {
				args = append(args, string(word.Text))
			}
			if _, err := far.Write(c.answer(args)); err != nil {
				return
			}
		}
	}()
	return near
}

func (c *fakeCluster) archive() *Archive {
	a, err := Open(c.t.Context(), c.dest, "", nil)
	must(c.t, err)
	return a
}

// restore returns the items of a moment in short, such as "0:name=value".
func restore(ctx context.Context, a *Archive, m Moment, only selection.Keys) (string, error) {
	p, err := a.Plan(ctx, m, io.Discard)
	if err != nil {
		return "", err
	}
	built, err := p.Build(ctx, only, quiet)
	if err != nil {
		return "", err
	}
	defer built.Remove()
	var all []string
	err = built.Each(ctx, quiet, func(item parts.Item) error {
		if item.Kind == parts.IndexesItem {
			commands, err := item.Indexes()
			all = append(all, fmt.Sprint(commands))
			return err
		}
		if item.Kind != parts.KeyItem {
			if item.Kind != parts.TimeItem {
				all = append(all, string(item.Body))
			}
			return nil
		}
		k, _ := item.Key()
		part, err := parts.Parse(k.Part)
		text := fmt.Sprintf("%d:%s=%s", k.Database, k.Name, slices.Concat(part.Texts...))
		if part.ExpireAt != 0 {
			text += fmt.Sprint("@", part.ExpireAt)
		}
		all = append(all, text)
		return err
	})
	slices.Sort(all)
	return strings.Join(all, " "), err
}

func at(t history.Transaction) Moment     { return Moment{Time: time.UnixMilli(t.Time)} }
func before(t history.Transaction) Moment { return Moment{Before: &t.Position} }

// expect checks the items of a moment.
func (c *fakeCluster) expect(m Moment, want string) {
	c.t.Helper()
	if got, err := restore(c.t.Context(), c.archive(), m, selection.Keys{}); err != nil || got != want {
		c.t.Errorf("the moment %v before %v has %q, %v; want %q", m.Time.UnixMilli(), m.Before, got, err, want)
	}
}

// refuses checks that a moment has an error with some texts.
func (c *fakeCluster) refuses(m Moment, want ...string) {
	c.t.Helper()
	got, err := restore(c.t.Context(), c.archive(), m, selection.Keys{})
	for _, text := range want {
		if err == nil || !strings.Contains(err.Error(), text) {
			c.t.Errorf("got %q, %v; want an error with %q", got, err, text)
		}
	}
}
