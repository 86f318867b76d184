package input

import "time"

// Pace bounds the scripts in a batch of one connection. A job queue's client has some dozens under way, and sends the next ones when it gets
// replies. If all were one batch, client and node would take turns, each idle while the other works. Smaller batches let them overlap. But
// each batch costs a sync, so a batch may take several times as long as the quickest one. The zero value sets no bound.
type Pace struct {
	quickest time.Duration // of the latest batches with scripts
	most     int           // scripts in the next batch; 0 without a bound
}

const (
	paceFactor = 6
	minScripts = 16
	// After each batch, quickest grows by its part 1/forgetAfter, because the disk may have become slower.
	forgetAfter = 512
)

// Full reports whether a batch with so many scripts should end, if the client has sent no more than the session has read.
func (p *Pace) Full(scripts int) bool { return p.most > 0 && scripts >= p.most }

// Ended notes a batch.
func (p *Pace) Ended(scripts int, took time.Duration) {
	if scripts == 0 || took <= 0 {
		return
	}
	if p.quickest += p.quickest / forgetAfter; p.quickest == 0 || took < p.quickest {
		p.quickest = took
	}
	p.most = max(int(time.Duration(scripts)*paceFactor*p.quickest/took), minScripts)
}
