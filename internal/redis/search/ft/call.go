package ft

import (
	"fmt"
	"math"
	"time"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/search/aggregate"
	"github.com/quorddb/quord/internal/redis/search/query"
	"github.com/quorddb/quord/internal/redis/search/scan"
	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/redis/search/shard"
)

// The bounds of a command.
const (
	// MaxResults is the highest offset, and the highest count, of the LIMIT of FT.SEARCH.
	MaxResults = 1_000_000
	// MaxColumns is the number of the fields that RETURN or LOAD may name, and of the different fields that LOAD * may find.
	MaxColumns = 4096
	// MaxIdle is the default of MAXIDLE, and replaces higher values.
	MaxIdle = 5 * time.Minute
	// maxTimeout replaces higher values of TIMEOUT.
	maxTimeout = 24 * time.Hour
	// maxWork is the work after which a leader gives up, in about nanoseconds. The request would time out soon afterwards.
	maxWork = 3_000_000_000
)

// The defaults of Redis.
const defaultResults, defaultCursorRows = 10, 1000

// allRows is the number of rows that a command without a bound needs.
const allRows = math.MaxInt

type command uint8

const (
	searchCommand command = iota
	aggregateCommand
	infoCommand
	tagsCommand
	hybridCommand
)

// Call is a parsed command.
type Call struct {
	command command
	index   *schema.Index
	query   *query.Query
	keys    map[string]bool // of INKEYS, or nil
	timeout time.Duration

	// columns lists the values that a leader sends for each row. With allFields, the other fields of a hash follow them.
	columns   []column
	allFields bool
	// The command needs only this many rows, the first in its order. Keys break ties. It skips the first offset of them.
	rows, offset int
	order        []sortColumn
	keysDescend  bool
	scored       bool // the result depends on scores that are not all 0
	scorer       shard.Scorer

	// Only FT.SEARCH has these.
	noContent, withScores, withSortKeys bool

	// Only FT.AGGREGATE has these. cursorRows is 0 without WITHCURSOR.
	plan       aggregate.Plan
	cursorRows int
	cursorIdle time.Duration

	// rotation is that of the vector of KNN. share is nil except in a result of With.
	rotation *scan.Rotation
	share    *scan.Share

	// tagField is the position of the field of FT.TAGVALS.
	tagField int
	// hybrid is nil except for FT.HYBRID, which also has a plan. Its query is that of SEARCH.
	hybrid *hybrid
}

// refusal is the whole text of an error reply. Where Redis has the same error, it begins with Redis's text, which has no code such as ERR.
type refusal string

func (r refusal) Error() string { return string(r) }

func refuse(format string, args ...any) error { return refusal(fmt.Sprintf(format, args...)) }

// ErrNoInfo is the error of FT.INFO for a missing index.
const ErrNoInfo refusal = "Unknown index name: Index not found"

// UnknownIndex returns the error for a missing index. Client libraries look for the words of one version of Redis or of Valkey, so the
// text has those of several: "Unknown index name" and "not found" for FT.INFO, and otherwise "No such index" and "no such index".
func UnknownIndex(args [][]byte) error {
	if len(args) < 2 || eval.EqualFold(args[0], "ft.info") {
		return ErrNoInfo
	}
	return refuse("No such index %.64s: FT._LIST has no such index, and it is no alias", args[1])
}

// Parse parses a whole command for an index. It keeps no reference to args.
func Parse(x *schema.Index, args [][]byte) (*Call, error) {
	c := &Call{index: x}
	switch {
	case len(args) == 2 && eval.EqualFold(args[0], "ft.info"):
		c.command = infoCommand
		return c, nil
	case len(args) == 3 && eval.EqualFold(args[0], "ft.tagvals"):
		return parseTags(x, string(args[2]))
	case len(args) > 2 && eval.EqualFold(args[0], "ft.hybrid"):
		return parseHybrid(x, args[2:])
	case len(args) > 2 && eval.EqualFold(args[0], "ft.search"):
		c.command = searchCommand
	case len(args) > 2 && eval.EqualFold(args[0], "ft.aggregate"):
		c.command = aggregateCommand
	default:
		return nil, refusal("ERR wrong number of arguments for FT.SEARCH, FT.AGGREGATE, FT.INFO or FT.TAGVALS")
	}
	p := parser{Call: c, words: words{rest: args[3:]}, count: defaultResults}
	if err := p.parse(string(args[2])); err != nil {
		return nil, err
	}
	if c.query.Nearest != nil {
		c.rotation = new(scan.Rotation)
	}
	return c, nil
}

// Index returns the definition for which the command was parsed.
func (c *Call) Index() *schema.Index { return c.index }

// IsInfo reports whether the command is FT.INFO.
func (c *Call) IsInfo() bool { return c.command == infoCommand }

// Fields returns how many of the index's first fields a shard must have to answer the command. It is at least 1.
func (c *Call) Fields() int {
	switch c.command {
	case infoCommand:
		return len(c.index.Fields)
	case tagsCommand:
		return max(c.tagField, c.index.LastFiltered()) + 1
	case hybridCommand:
		return max(c.hybrid.searches[textScore].Fields(), c.hybrid.searches[vectorScore].Fields())
	}
	last := max(c.query.LastField(), c.index.LastFiltered())
	for i := range c.columns {
		last = max(last, c.columns[i].position)
	}
	for i := range c.order {
		last = max(last, c.order[i].position)
	}
	return last + 1
}

// NeedsCounts reports whether the result depends on scores. Each tablet then needs the counts of all tablets.
func (c *Call) NeedsCounts() bool { return c.scored }

// Timeout returns the value of TIMEOUT, or 0 for none.
func (c *Call) Timeout() time.Duration { return c.timeout }

// Cursor returns the rows of each reply, and the time for which the cursor may be idle. ok is false without WITHCURSOR.
func (c *Call) Cursor() (count int, idle time.Duration, ok bool) {
	return c.cursorRows, c.cursorIdle, c.cursorRows > 0
}
