package upgrade

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/duration"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/registry"
)

// The state of the automatic raise lies in parameters of the registry, because older versions keep those without understanding them.
const (
	// AfterParameter is the operator's setting: a duration, or Never.
	AfterParameter = "raise-after"
	// roundParameter names the process that was the last to announce a newer format. The time counts from that moment.
	roundParameter = "raise-round"
	// progressParameter holds a Progress as JSON, or "".
	progressParameter = "raise-progress"
	// archiverParameter holds an Archiver as JSON, or "".
	archiverParameter = "raise-archiver"
)

// Values of AfterParameter.
const (
	DefaultAfter = "7d"
	Never        = "never"
	AllowedAfter = "a duration from 1s to 365d, such as 7d, or never"
)

// defaultAfter is DefaultAfter, which each status would otherwise parse.
var defaultAfter, _ = ParseAfter(DefaultAfter) // the constant is valid

// ParseAfter returns the duration in a value of AfterParameter, or 0 for Never.
func ParseAfter(value string) (time.Duration, error) {
	if strings.EqualFold(value, Never) {
		return 0, nil
	}
	d, err := duration.Parse(value)
	if err != nil || d < time.Second || d > 365*24*time.Hour {
		return 0, fmt.Errorf("want %s", AllowedAfter)
	}
	return d, nil
}

// Progress is the time for which all members have known a format. It is valid only in its round, so a late write of a deposed leader
// cannot undo a new beginning.
type Progress struct {
	Round  string        `json:"round"`
	Format uint32        `json:"format"`
	Known  time.Duration `json:"known"`
}

// Archiver is the latest report of a `quord backup --follow` that lacks the newest format.
type Archiver struct {
	Addr string `json:"addr"`
	// Format is the newest format that it knows, or 0 if it is too old to say so.
	Format int `json:"format"`
	// TimeMillis is the end of its archive. It makes each report differ from the previous one.
	TimeMillis int64 `json:"time_ms"`
}

// Plan is the state of the automatic raise.
type Plan struct {
	// Progress is zero unless a raise is coming.
	Progress
	// After is the time that Progress must reach, or 0 for Never.
	After time.Duration
	// Archiver holds the raise back, unless it is zero.
	Archiver Archiver
}

// PlanOf returns the plan that a registry holds.
func PlanOf(r *registry.Registry) (p Plan) {
	parameters := r.Parameters()
	p.After = defaultAfter
	if after, set := parameters[AfterParameter]; set {
		p.After, _ = ParseAfter(after) // a value of a later version counts as Never
	}
	common := r.CommonFormat()
	if p.After == 0 || common <= r.Settings().Format {
		return p
	}
	p.Round, p.Format = parameters[roundParameter], common
	if stored := decode[Progress](parameters[progressParameter]); stored.Round == p.Round && stored.Format == p.Format {
		p.Progress = stored
	}
	if a := decode[Archiver](parameters[archiverParameter]); a.Format < int(common) {
		p.Archiver = a
	}
	return p
}

// Coming reports whether the format will rise without an operator.
func (p Plan) Coming() bool { return p.Format != 0 }

// Left returns the time until a coming raise is due.
func (p Plan) Left() time.Duration { return max(p.After-p.Known, 0) }

// Held reports whether an archiver holds the raise back.
func (p Plan) Held() bool { return p.Archiver != Archiver{} }

// Due reports whether the format should rise now.
func (p Plan) Due() bool { return p.Coming() && p.Left() == 0 && !p.Held() }

// Begin returns the command that begins the time anew. A process sends it before it announces a newer format than the registry lists for
// its node. No other node could do that: while a member had gone back, the leader may have had the old version, too.
func Begin(node ident.NodeID, boot uint64) registry.Command {
	return setParameter(roundParameter, fmt.Sprint(node.Short(), "-", boot))
}

// Record returns the command that stores the progress.
func Record(p Progress) registry.Command { return setParameter(progressParameter, encode(p)) }

// Recorded reports whether a registry holds some progress, which may be invalid.
func Recorded(r *registry.Registry) bool { return r.Parameters()[progressParameter] != "" }

// Report adds the report of an archiver to parameters for the registry.
func Report(parameters map[string]string, a Archiver) { parameters[archiverParameter] = encode(a) }

// ForgetArchiver returns the command that ends the wait for an archiver.
func ForgetArchiver() registry.Command { return setParameter(archiverParameter, "") }

// Raise returns the change that raises the format. The registry would choose `multi-key split` at a raise from format 1. That is part
// of the older formats, so the change overrides it. All members can decode the field, because they know the later format.
func Raise(from format.Number, to uint32) registry.ChangeSettings {
	change := registry.ChangeSettings{Format: &to}
	if !from.Has(format.Transactions) && format.Number(to).Has(format.Transactions) {
		change.SplitMultiKey = new(false)
	}
	return change
}

func setParameter(name, value string) registry.Command {
	return registry.Command{SetParameters: &registry.SetParameters{Values: map[string]string{name: value}}}
}

// encode returns the value of a parameter, which is "" for the zero value.
func encode[T Progress | Archiver](v T) string {
	if v == *new(T) {
		return ""
	}
	b, _ := json.Marshal(v) // cannot fail: the fields are numbers and strings
	return string(b)
}

// decode returns the zero value for an invalid text.
func decode[T Progress | Archiver](text string) (v T) {
	if json.Unmarshal([]byte(text), &v) != nil {
		return *new(T)
	}
	return v
}
