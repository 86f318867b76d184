package report

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/redis/resp"
)

const (
	// DefaultCount is the number of rows in a report, and MaxCount its bound.
	DefaultCount, MaxCount = 20, 1000
	// rowsInAnswers bounds the rows of all answers to one question, unless a node would send fewer than DefaultCount.
	rowsInAnswers = 10_000
	// patience is how long a question waits for a node.
	patience = 3 * time.Second
	// maxName bounds the bytes of a client's name and of its library.
	maxName = 128
)

// Config is what Reports needs of its node.
type Config struct {
	// Self is the id of this node.
	Self string
	// Ring lists the members.
	Ring func(context.Context) (admin.Ring, error)
	// Ask passes a question to Reports.Answer at all other nodes, and returns the answers that come within a time, by the nodes' ids.
	Ask func(question []byte, within time.Duration) map[string][]byte
	// Slow returns this node's slow log, the oldest entry first. Connections returns its clients.
	Slow        func() []Slow
	Connections func() []admin.Connection
	// Users returns all users, ordered by name.
	Users func() []User
	// Stopping ends the work in the background.
	Stopping context.Context
	Now      func() time.Time
	Log      *slog.Logger
}

// Reports asks the other nodes, and answers them.
type Reports struct {
	Changes Changes
	Loads   Loads
	Totals  Totals

	cfg Config
}

// New returns the Reports of a node. It starts no goroutine.
func New(cfg Config) *Reports {
	r := &Reports{cfg: cfg}
	r.Changes.cfg = &r.cfg
	r.Loads.periods = [2]period{newPeriod(cfg.Now()), newPeriod(cfg.Now())}
	return r
}

// question has one of its fields set.
type question struct {
	Slowlog *SlowlogOptions `json:"slowlog,omitempty"`
	Clients int             `json:"clients,omitempty"` // the number of rows
	Changes *exchange       `json:"changes,omitempty"`
}

// answer has the fields for its question. Unknown is set if the node does not understand the question.
type answer struct {
	Unknown     bool                `json:"unknown,omitempty"`
	Total       int                 `json:"total,omitempty"`
	Slow        []Slow              `json:"slow,omitempty"`
	Culprits    []Slow              `json:"culprits,omitempty"`
	Groups      []admin.ClientGroup `json:"groups,omitempty"`
	Connections []admin.Connection  `json:"connections,omitempty"`
	Users       []admin.UserLoad    `json:"users,omitempty"`
	Changes     []Change            `json:"changes,omitempty"`

	node string
}

func encode(v any) []byte {
	text, _ := json.Marshal(v) // never fails for these types
	return text
}

// Answer answers a question that another node has passed to Config.Ask. It waits for nothing.
func (r *Reports) Answer(text []byte) []byte {
	var q question
	if json.Unmarshal(text, &q) != nil {
		return encode(answer{Unknown: true})
	}
	return encode(r.answer(q))
}

func (r *Reports) answer(q question) answer {
	switch {
	case q.Slowlog != nil && q.Slowlog.Count > 0:
		return ownSlowlog(r.cfg.Slow(), *q.Slowlog)
	case q.Clients > 0:
		a := ownClients(r.cfg.Connections(), r.Loads.closedGroups(r.cfg.Now()), q.Clients)
		a.Users = r.ownUsers(max(q.Clients, leastGroups))
		return a
	case q.Changes != nil:
		return answer{Changes: r.Changes.answer(q.Changes)}
	}
	return answer{Unknown: true}
}

// gather returns the answers of all members, beginning with this node's. build gets the number of rows to ask of each.
func (r *Reports) gather(ctx context.Context, rows int, build func(rows int) question) (answers []answer, missing []admin.MissingNode, err error) {
	ring, err := r.cfg.Ring(ctx)
	if err != nil {
		return nil, nil, fmt.Errorf("list the members: %w", err)
	}
	q := build(min(rows, max(DefaultCount, rowsInAnswers/max(len(ring.Nodes), 1))))
	own, texts := r.answer(q), r.cfg.Ask(encode(q), patience)
	own.node = r.cfg.Self
	answers, missing = []answer{own}, []admin.MissingNode{}
	for _, n := range ring.Nodes {
		a, text := answer{node: n.ID}, texts[n.ID]
		switch {
		case n.ID == r.cfg.Self:
		case json.Unmarshal(text, &a) == nil && !a.Unknown:
			answers = append(answers, a)
		default:
			missing = append(missing, admin.MissingNode{ID: n.ID, Addr: n.Addr, Why: WhyMissing(n.State, text)})
		}
	}
	slices.SortFunc(missing, func(a, b admin.MissingNode) int { return cmp.Compare(a.Addr, b.Addr) })
	return answers, missing, nil
}

// WhyMissing returns admin.MissingNode.Why for a member in a state. text is its useless answer, or nil.
func WhyMissing(state string, text []byte) string {
	switch {
	case text == nil && state == "down":
		return admin.Down
	case text == nil:
		return admin.Silent
	case string(text) == string(resp.AppendArray(nil, 0)): // the answer of a node without a server for clients
		return admin.Starting
	}
	return admin.Older
}

// first returns the first n elements of a list. The result is never nil, so that its JSON is an array.
func first[T any](list []T, n int) []T { return append([]T{}, list[:min(len(list), n)]...) }

// shortened returns the first limit bytes of a text, with a mark if there are more.
func shortened(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit], "") + "..."
}
