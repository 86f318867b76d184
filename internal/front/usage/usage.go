// Package usage measures the keys and bytes of the cluster by prefix.
//
// It reads the tablets as SCAN and MEMORY USAGE do, so it needs nothing new of the other nodes, and counts as no access for eviction.
// Of many keys it measures a sample: those whose hash is below a threshold. Each key has the same chance, also if one slot holds most
// of them. The store orders the keys of a slot by that hash, so a scan reads the beginning of each slot and skips the rest (scan.go).
// If few of these keys have the prefix, further passes raise the threshold until the sample has enough of them.
//
// A sample may miss a few huge keys. The largest collection that the status knows is therefore always measured.
//
// Concurrency: any goroutine may use a Meter. It makes one measurement at a time, and the others wait.
package usage

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/fanout"
)

// The defaults and bounds of Options.
const (
	DefaultDepth, MaxDepth   = 3, 6
	DefaultSample, MaxSample = 50_000, 1_000_000
	// MaxPrefix also bounds the part of a name that a measurement keeps.
	MaxPrefix = 128
)

// namesPerKey bounds the search for the keys of a prefix. A pass reads so many names for each key of the sample, or of the default one
// if that is larger.
const namesPerKey = 40

// Timeout bounds QUORD.USAGE.
const Timeout = time.Minute

// Options selects the keys of a measurement.
type Options struct {
	Prefix string
	// Database is -1 for all.
	Database int
	// Depth is the number of levels below the root. Sample is about the most keys with the prefix that are measured.
	Depth, Sample int
	// Lists reports whether the user may list the keys of a database, and Reads whether it may know a key.
	Lists func(database uint8) error
	Reads func(database uint8, key []byte) bool
	// Abandoned reports whether the client has gone, so that the next one need not wait. It may be nil.
	Abandoned func() bool
}

// Parse returns the options in QUORD.USAGE [PREFIX prefix] [DB database] [DEPTH levels] [SAMPLE keys].
func Parse(args [][]byte) (Options, error) {
	o := Options{Database: -1, Depth: DefaultDepth, Sample: DefaultSample}
	numbers := map[string]struct {
		into        *int
		least, most int64
	}{"DB": {&o.Database, 0, record.Databases - 1}, "DEPTH": {&o.Depth, 1, MaxDepth}, "SAMPLE": {&o.Sample, 1, MaxSample}}
	for words := args[1:]; len(words) > 0; words = words[2:] {
		option := strings.ToUpper(fmt.Sprintf("%.40s", words[0]))
		number, isNumber := numbers[option]
		switch {
		case len(words) == 1 || !isNumber && option != "PREFIX":
			return o, fmt.Errorf("syntax error at %.128q: QUORD.USAGE [PREFIX prefix] [DB database] [DEPTH levels] [SAMPLE keys]", option)
		case isNumber:
			n, isInt := resp.ParseInt(words[1])
			if !isInt || n < number.least || n > number.most {
				return o, fmt.Errorf("%s %.40q: want %d to %d", option, words[1], number.least, number.most)
			}
			*number.into = int(n)
		case len(words[1]) > MaxPrefix:
			return o, fmt.Errorf("the prefix has %d bytes: want at most %d", len(words[1]), MaxPrefix)
		default:
			o.Prefix = string(words[1])
		}
	}
	return o, nil
}

// Node describes the cluster to a Meter.
type Node interface {
	Status(ctx context.Context) (admin.Status, error)
	Ring(ctx context.Context) (admin.Ring, error)
}

// Meter makes measurements.
type Meter struct {
	node Node
	most int           // keys in a sample
	turn chan struct{} // has an element during a measurement
}

// bytesPerKey is about the most memory that a key of the sample needs: its name, its hash and its branch, in lists that grow.
const bytesPerKey = 512

// New returns the Meter of a node. It reduces a sample that needs more than memory bytes, but not below DefaultSample.
func New(node Node, memory int64) *Meter {
	return &Meter{node: node, most: int(min(max(memory/bytesPerKey, DefaultSample), MaxSample)), turn: make(chan struct{}, 1)}
}

// Measure returns the usage. It names the tablets that fail, and those that it has not finished when ctx ends.
func (m *Meter) Measure(ctx context.Context, h fanout.Host, o Options) (admin.Usage, error) {
	databases, err := o.databases()
	if err != nil {
		return admin.Usage{}, err
	}
	select {
	case m.turn <- struct{}{}:
		defer func() { <-m.turn }()
	case <-ctx.Done():
		return admin.Usage{}, fmt.Errorf("wait for another measurement: %w", ctx.Err())
	}
	ring, err := m.node.Ring(ctx)
	if err != nil {
		return admin.Usage{}, fmt.Errorf("list the members: %w", err)
	}
	status, err := m.node.Status(ctx)
	if err != nil {
		return admin.Usage{}, fmt.Errorf("ask for the largest collection: %w", err)
	}
	asked := o.Sample
	o.Sample = min(asked, m.most)
	s, layout := newScan(h, o), h.Slots().Layout()
	s.plan(databases)
	s.shares = sharesOf(o.Sample, s.keys)
	if c := status.LargestCollection; c != nil && slices.Contains(databases, uint8(c.Database)) {
		s.found(uint8(c.Database), []byte(c.Key), 1)
	}
	s.run(ctx, "the time for the measurement is over")
	limits := sharesOf(namesPerKey*max(asked, DefaultSample), s.keys)
	for s.widen(ctx, databases, limits) {
	}
	if layout.IsMoving() || layout.Number() != h.Slots().Layout().Number() {
		s.runAgain(ctx, databases)
	}

	u := admin.Usage{Databases: []admin.PrefixUsage{}, Share: slices.Min(s.shares[:]), MissingTablets: s.missing(), Missing: []admin.MissingNode{}}
	if u.Share < 1 && asked > m.most {
		u.MostKeys = m.most
	}
	for _, database := range databases {
		if keys := s.measured[database]; len(keys) > 0 {
			u.Databases = append(u.Databases, tree(keys, int(database), o.Prefix, o.Depth))
		}
	}
	for _, n := range ring.Nodes {
		if why := map[string]string{"suspect": admin.Silent, "down": admin.Down}[n.State]; why != "" {
			u.Missing = append(u.Missing, admin.MissingNode{ID: n.ID, Addr: n.Addr, Why: why})
		}
	}
	return u, nil
}

// databases returns those of the options that the user may list, or the refusal if there is none.
func (o *Options) databases() (allowed []uint8, err error) {
	for database := range uint8(record.Databases) {
		if o.Database >= 0 && o.Database != int(database) {
			continue
		}
		refusal := o.Lists(database)
		if err = cmp.Or(err, refusal); refusal == nil {
			allowed = append(allowed, database)
		}
	}
	if len(allowed) > 0 {
		return allowed, nil
	}
	return nil, err
}

// selects reports whether a key counts.
func (o *Options) selects(database uint8, key []byte) bool {
	return bytes.HasPrefix(key, []byte(o.Prefix)) && o.Reads(database, key)
}

var escapeGlob = strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`, "]", `\]`)

// Pattern returns the pattern of SCAN for the keys with a prefix.
func Pattern(prefix string) string { return escapeGlob.Replace(prefix) + "*" }

// threshold returns the highest hash of the keys in a sample that has a share of all.
func threshold(share float64) uint64 {
	if share >= 1 {
		return math.MaxUint64
	}
	return uint64(share * (1 << 64))
}
