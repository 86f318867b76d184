package coordinator

import (
	"slices"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/watch"
	"github.com/quorddb/quord/internal/replica/txn"
)

// findings are a tablet's answers to the queries about one watched key.
type findings struct {
	// version is that of the key in all answers. Prepare validates it, also if the key is absent or has expired.
	version uint64
	queries []watch.Query
	answers []watch.Finding
}

// findingBytes is about the memory for one finding.
const findingBytes = 256

// wantFindings asks for all that WATCH or EXEC will inspect, so that they need no further round trip.
func (f *fetched) wantFindings(c *request.Command) {
	l := f.slots.Layout()
	command.EachWatchQuery(l, c, func(database uint8, key []byte, q watch.Query) {
		if d := f.key(txn.KeyIn(l, database, key, q.Then.Slot)); f.available(d) {
			f.want(d.part, txn.WantFinding(d.key, q))
		}
	})
}

// Inspect implements statemachine.Source.
func (f *fetched) Inspect(k txn.Key, q watch.Query) watch.Finding {
	d := f.key(k)
	if d.findings != nil {
		if i := slices.Index(d.findings.queries, q); i >= 0 {
			return d.findings.answers[i]
		}
	}
	if f.available(d) {
		f.want(d.part, txn.WantFinding(k, q))
		f.guess(guess{finding: true})
	}
	return watch.Finding{}
}

// learnFinding adds an answer whose record has been learned. It returns false if the key has changed since an earlier answer.
func (f *fetched) learnFinding(d *keyData, w *txn.Want, found *txn.Found) bool {
	q, _ := w.Query() // the coordinator has encoded it
	finding, ok := found.Finding()
	finding.Record, finding.Expired = d.record, found.Record != nil && d.record == nil
	version := found.Version
	if finding.Expired {
		version = eval.ExpiredVersions + found.Record.Version
	}
	if d.findings == nil {
		d.findings = &findings{version: version}
	}
	d.findings.queries, d.findings.answers = append(d.findings.queries, q), append(d.findings.answers, finding)
	f.bytes += findingBytes
	return ok && version == d.findings.version && (!d.versioned || version == d.version)
}
