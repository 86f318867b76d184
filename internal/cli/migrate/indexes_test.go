package migrate

import (
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/cli/scratch"
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/cli/target"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/search/catalog"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// searchServer keeps its keys in a scratch server. It behaves like Redis, or like Quord if tells is set.
type searchServer struct {
	mu      sync.Mutex
	keys    *scratch.Server
	indexes *catalog.Catalog
	tells   bool              // it has QUORD.INDEXES
	refuses map[string]string // errors, by the beginnings of commands
	changes []string          // the first two words of the accepted changes of indexes
}

func newSearchServer(t *testing.T, definitions ...string) *searchServer {
	keys, err := scratch.Open()
	must(t, err)
	t.Cleanup(func() { must(t, keys.Close()) })
	return &searchServer{keys: keys, indexes: defined(t, definitions...)}
}

func defined(t *testing.T, lines ...string) *catalog.Catalog {
	var commands [][]string
	for _, line := range lines {
		commands = append(commands, strings.Fields(line))
	}
	c, err := catalog.Empty.After(commands)
	must(t, err)
	return c
}

func (s *searchServer) connect(t *testing.T) *target.Redis {
	d := target.NewRedis(client.Login{Addr: "fake", Protocol: 2, Through: func() net.Conn {
		near, far := net.Pipe()
		go s.serve(far)
		return near
	}})
	t.Cleanup(d.Close)
	return d
}

func (s *searchServer) serve(conn net.Conn) {
	replies := make(chan []byte, 1024) // a client writes its whole pipeline before it reads
	defer close(replies)
	go func() {
		defer conn.Close()
		for reply := range replies {
			_, _ = conn.Write(reply) // the next read fails too
		}
	}()
	for commands := resp.NewReplyReader(conn, 1<<20); ; {
		command, err := commands.Read()
		if err != nil {
			return
		}
		var words []string
		for _, e := range command.Elems {
			words = append(words, string(e.Text))
		}
		replies <- appendReply(nil, s.answer(words))
	}
}

func (s *searchServer) answer(words []string) any {
	s.mu.Lock()
	defer s.mu.Unlock()
	for beginning, refusal := range s.refuses {
		if strings.HasPrefix(strings.Join(words, " "), beginning) {
			return client.ReplyError(refusal)
		}
	}
	switch name := words[0]; {
	case name == "INFO":
		return "redis_version:8.2.0\r\nrun_id:1\r\n"
	case name == "HELLO" || name == "SELECT" || name == "CLIENT":
		return "OK"
	case name == "FT._LIST":
		return keycopy.Command(s.indexes.Names())
	case name == "QUORD.INDEXES" && s.tells:
		all := []any{}
		for _, words := range catalog.Empty.Commands(s.indexes) {
			all = append(all, keycopy.Command(words))
		}
		return all
	case name == "FT.CREATE" && slices.Contains(words, "ADD"):
		return client.ReplyError("Invalid field type for field `SCHEMA`")
	case strings.HasPrefix(name, "FT."):
		next, err := s.indexes.After([][]string{words})
		if err != nil {
			return err
		}
		s.indexes, s.changes = next, append(s.changes, words[0]+" "+words[1])
		return "OK"
	}
	replies, err := s.keys.Ask(context.Background(), 0, [][]any{keycopy.Command(words)})
	if err != nil {
		return err
	}
	return replies[0]
}

func appendReply(out []byte, reply any) []byte {
	switch reply := reply.(type) {
	case string:
		return resp.AppendBulk(out, reply)
	case int64:
		return resp.AppendInt(out, reply)
	case error:
		return resp.AppendError(out, reply.Error())
	case []any:
		out = resp.AppendArray(out, len(reply))
		for _, element := range reply {
			out = appendReply(out, element)
		}
		return out
	}
	return append(out, "$-1\r\n"...)
}

// expect checks the changes of indexes since its last call.
func (s *searchServer) expect(t *testing.T, want string) {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if got := strings.Join(s.changes, ", "); got != want {
		t.Errorf("the target has got %q, want %q", got, want)
	}
	s.changes = nil
}

func (s *searchServer) refuse(refuses map[string]string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refuses = refuses
}

// standby is a Mirror of some definitions.
type standby struct {
	*Mirror
	from   keycopy.Private
	wanted *catalog.Catalog
	log    strings.Builder
}

func newStandby(t *testing.T, to *searchServer) *standby {
	s, source := &standby{Mirror: &Mirror{Replace: true}}, newSearchServer(t).keys
	s.from = keycopy.Private{
		In: func(database int) keycopy.Ask {
			return func(ctx context.Context, commands [][]any) ([]any, error) { return source.Ask(ctx, database, commands) }
		},
		Omits:   source.IsSpoiled,
		Indexes: func(context.Context) (*catalog.Catalog, error) { return s.wanted, nil },
	}
	must(t, s.Open(t.Context(), "source", &Target{Redis: to.connect(t), Only: selection.Keys{Database: new(0)}}, NewProgress(&s.log, func(string) {})))
	t.Cleanup(func() { must(t, s.Close()) })
	return s
}

const createA, createB, alterA = "FT.CREATE a SCHEMA t TAG", "FT.CREATE b SCHEMA t TEXT", "FT.ALTER a SCHEMA ADD n NUMERIC"

// A standby has the definitions of its source. It rebuilds no index without need, and drops no other program's index unasked.
func TestAStandbyFollowsTheIndexes(t *testing.T) {
	for _, tells := range []bool{true, false} {
		to := newSearchServer(t, createA, "FT.CREATE other SCHEMA t TAG")
		to.tells = tells
		s := newStandby(t, to)
		first := "FT.ALTER a, FT.CREATE b, FT.ALIASUPDATE live"
		if !tells {
			first = "FT.DROPINDEX a, FT.CREATE a, " + first
		}
		s.wanted = defined(t, createA, alterA, createB, "FT.ALIASADD live a")
		must(t, s.Compare(t.Context(), s.from))
		to.expect(t, first)
		must(t, s.Compare(t.Context(), s.from))
		to.expect(t, "")

		s.wanted = defined(t, createA, alterA, createB, "FT.ALIASADD live b")
		must(t, s.RenewIndexes(t.Context(), s.from))
		to.expect(t, "FT.ALIASDEL live, FT.ALIASUPDATE live")
		s.wanted = defined(t, createA)
		must(t, s.RenewIndexes(t.Context(), s.from))
		to.expect(t, "FT.DROPINDEX a, FT.DROPINDEX b, FT.CREATE a")

		s.DeleteSurplus = true
		must(t, s.Compare(t.Context(), s.from))
		to.expect(t, "FT.DROPINDEX other")
		if err := s.Finish(t.Context(), s.from); err != nil || !strings.Contains(s.log.String(), `the index "other"`) {
			t.Errorf("%v, and the log has:\n%s", err, &s.log)
		}
	}
}

// A standby tells at once of an index that it lacks. It fails for a refused one, unless the target has taken it in the end.
func TestAStandbyThatLacksAnIndex(t *testing.T) {
	for _, c := range []struct {
		refused, refusal, logged string
		fails                    bool
	}{
		{"FT.", "ERR unknown command 'FT._LIST'", `the index "a" is omitted`, false},
		{"FT.", "ERR 'ft._list' needs format 4", `the index "a" cannot be copied`, true},
		{"QUORD.INDEXES", "NOPERM no", `the index "a" cannot be copied`, true},
		{"FT.ALTER", "Unknown action", "Unknown action", true},
	} {
		to := newSearchServer(t)
		to.refuse(map[string]string{c.refused: c.refusal})
		s := newStandby(t, to)
		s.wanted = defined(t, createA, alterA)
		must(t, s.Compare(t.Context(), s.from))
		problems := s.Problems()
		if err := s.Finish(t.Context(), s.from); (err != nil) != c.fails || (problems != nil) != c.fails || strings.Count(s.log.String(), c.logged) != 1 {
			t.Errorf("%s: %v, the problems are %q, and the log has:\n%s", c.refusal, err, problems, &s.log)
		}
		if to.refuse(nil); c.fails {
			must(t, s.Finish(t.Context(), s.from))
			to.expect(t, "FT.CREATE a, FT.ALTER a")
		}
	}
}

// An export carries each index of its source or names it, and fails only if a right is missing.
func TestIndexesOfAnExport(t *testing.T) {
	for _, c := range []struct {
		tells, rdb    bool
		refuses       map[string]string
		database      int
		logged, wants string // wants has the lines of the file, the omitted indexes, and the failure
	}{
		{tells: true, wants: "2 [] <nil>"},
		{tells: true, database: 3, wants: "0 [] <nil>"},
		{tells: true, rdb: true, logged: `the index "b" is omitted: an exported RDB file has none`, wants: "0 [a b] <nil>"},
		{logged: `the index "b" is omitted: the source does not tell`, wants: "0 [a b] <nil>"},
		{refuses: map[string]string{"FT._LIST": "ERR unknown command"}, wants: "0 [] <nil>"},
		{refuses: map[string]string{"FT._LIST": "NOPERM no"}, logged: "may have indexes", wants: "0 [] <nil>"},
		{refuses: map[string]string{"QUORD.INDEXES": "NOPERM no"}, wants: "0 [] the indexes of fake cannot be read (--no-indexes"},
	} {
		from := newSearchServer(t, createA, alterA, createB, "FT.ALIASADD live b")
		from.tells, from.refuses = c.tells, c.refuses
		var file, log strings.Builder
		export, out, p := Export, io.Writer(&file), NewProgress(&log, func(string) {})
		if c.rdb {
			export, out = RDB{}.Export, io.Discard
		}
		must(t, export(t.Context(), &Source{Deployment: from.connect(t).Deployment, Keys: selection.Keys{Database: selection.Number(c.database)}}, out, p))
		got := fmt.Sprint(strings.Count(file.String(), "\n"), p.OmittedIndexes(), p.Missing())
		_, later, warned := strings.Cut(log.String(), "fake is no node of Quord\n") // so the export is not of one moment
		if !strings.HasPrefix(got, c.wants) || !warned || !strings.Contains(later, c.logged) || c.logged == "" && later != "" {
			t.Errorf("%+v: got %s, and the log has:\n%s", c, got, &log)
		}
	}
}

// After a damaged line, the indexes before the line of --skip are at the target.
func TestAnImportContinuesAfterItsIndexes(t *testing.T) {
	const file = `{"index":"a","definition":["SCHEMA","t","TAG"]}` + "\n" + `{"index":"b","definition":["SCHEMA","t","TAG"]}` + "\n" + `{"index":"c"}`
	to := newSearchServer(t)
	run := func(only selection.Keys) (*Progress, error) {
		from := File{Path: "-", Stdin: strings.NewReader(file)}
		p := NewProgress(io.Discard, func(string) {})
		return p, Import(t.Context(), from, &Target{Redis: to.connect(t), Only: only}, p)
	}
	if p, _ := run(selection.Keys{IntoDatabase: new(3)}); len(p.OmittedIndexes()) != 2 {
		t.Errorf("an import into database 3 omits %q", p.OmittedIndexes())
	}
	if p, _ := run(selection.Keys{NoIndexes: true}); p.Indexes != 0 {
		t.Errorf("--no-indexes has stored %d", p.Indexes)
	}
	to.expect(t, "")
	if _, err := run(selection.Keys{}); err == nil || !strings.Contains(err.Error(), "line 3: ") || !strings.Contains(err.Error(), "--skip 1") {
		t.Errorf("the error is %v", err)
	}
	to.expect(t, "FT.CREATE a, FT.CREATE b")
}
