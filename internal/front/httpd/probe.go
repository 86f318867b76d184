package httpd

import (
	"fmt"
	"sync"
	"time"
)

const (
	// probeTimeout is the maximum time that a probe waits for a new answer. It is below Kubernetes' default timeout of
	// one second.
	probeTimeout = 500 * time.Millisecond
	// maxAnswerAge is the maximum age of an answer that is repeated.
	maxAnswerAge = 30 * time.Second
)

// probe asks the node a question and answers within a bounded time, even if the node is busy. In that case it repeats
// the latest answer, for at most maxAnswerAge. At most one goroutine asks the node.
type probe struct {
	ask func() error

	mu      sync.Mutex
	asking  chan struct{} // guarded by mu: closed when the current question is answered; nil if there is none
	latest  error         // guarded by mu
	at      time.Time     // guarded by mu: time of latest; zero if there was no answer yet
	started time.Time     // guarded by mu: start of the current question
}

// answer returns nil for yes, or the reason for no.
func (p *probe) answer() error {
	p.mu.Lock()
	if p.asking == nil {
		p.asking, p.started = make(chan struct{}), time.Now()
		go p.run(p.asking)
	}
	asking := p.asking
	p.mu.Unlock()

	timer := time.NewTimer(probeTimeout)
	defer timer.Stop()
	select {
	case <-asking:
	case <-timer.C:
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.at.IsZero() || time.Since(p.at) > maxAnswerAge {
		return fmt.Errorf("the node has been too busy to answer for %s", time.Since(p.started).Round(time.Millisecond))
	}
	return p.latest
}

func (p *probe) run(asking chan struct{}) {
	err := p.ask()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.latest, p.at, p.asking = err, time.Now(), nil
	close(asking)
}
