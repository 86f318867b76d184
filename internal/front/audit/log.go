package audit

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
)

const (
	signEvery = time.Second
	// maxQueued bounds the events that wait for the disk, in bytes.
	maxQueued = 16 << 20
)

// Config holds the settings of a Log.
type Config struct {
	// Path is the file of the log. If it is "", the lines go to Stream.
	Path   string
	Stream io.Writer
	// HeadFile is the file in the data directory that records the last signature.
	HeadFile string
	Key      ed25519.PrivateKey
	// Start are the Args of the line at the start, such as the version.
	Start []string
	Log   *slog.Logger
	// Ticks replaces the ticker for signatures, if it is not nil.
	Ticks <-chan time.Time
}

// Log is the audit log of a node.
type Log struct {
	cfg     Config
	wake    chan struct{} // capacity 1
	done    chan struct{} // closed when the writer has ended
	dropped atomic.Uint64

	mu         sync.Mutex
	queue      []queued // guarded by mu
	size       int      // guarded by mu: of queue
	unreported uint64   // guarded by mu: dropped lines that no line has counted yet
	repeats    repeats  // guarded by mu
	closing    bool     // guarded by mu

	// These belong to the writer.
	out     *output
	chain   chain
	failing bool
}

// queued is an event that waits for the writer.
type queued struct {
	Event
	at        time.Time
	committed chan<- committed // nil unless Commit waits; has capacity 1
}

type committed struct {
	serial uint64
	err    error
}

// Open continues a log with a signed line about the start. It returns an error if that cannot be written.
func Open(cfg Config) (*Log, error) {
	l := &Log{cfg: cfg, wake: make(chan struct{}, 1), done: make(chan struct{}), chain: newChain(cfg.Key), out: streamOutput(cfg.Stream)}
	head, err := readHead(cfg.HeadFile)
	if err == nil && cfg.Path != "" {
		l.out, l.chain.last, err = openOutput(cfg.Path)
	}
	if err != nil {
		return nil, fmt.Errorf("open the audit log: %w", err)
	}
	first := Line{Event: Event{Kind: start, Args: cfg.Start}}
	if head != (Link{}) {
		first.LastSignature = &head
	}
	if l.chain.last.Serial < head.Serial {
		l.chain.last = head
	}
	now := time.Now()
	if err = l.out.write(l.chain.sign(l.chain.append(nil, first, now), now), true); err == nil {
		err = writeHead(cfg.HeadFile, l.chain.signed)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("write the audit log: %w", err), l.out.close())
	}
	go l.run()
	return l, nil
}

// Note records an event without waiting. It drops the event if too many wait.
func (l *Log) Note(e Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.add(queued{Event: e, at: time.Now()})
}

// NoteRefusal is like Note for an event that a client can repeat at will. It lists the first one, and counts the others for a while.
func (l *Log) NoteRefusal(e Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now := time.Now(); l.repeats.first(e, now) {
		l.add(queued{Event: e, at: now})
	}
}

// add queues an event. The lines of administrative commands are never dropped: each session has only a few. l.mu is held.
func (l *Log) add(q queued) {
	if l.closing || l.size+q.size() > maxQueued && q.committed == nil && q.Begun == 0 {
		l.unreported++
		l.dropped.Add(1)
		return
	}
	l.queue, l.size = append(l.queue, q), l.size+q.size()
	l.wakeWriter()
}

func (l *Log) wakeWriter() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

var errClosed = errors.New("the node is stopping")

// Commit records an event, and returns the serial of its line when that is signed and on disk. If ctx ends first, the line may
// still be written.
func (l *Log) Commit(ctx context.Context, e Event) (serial uint64, err error) {
	result := make(chan committed, 1)
	l.mu.Lock()
	switch {
	case l.closing:
		result <- committed{err: errClosed}
	case l.size > 2*maxQueued: // the disk hangs, and earlier callers have given up
		result <- committed{err: errors.New("too many lines wait for the disk")}
	default:
		l.add(queued{Event: e, at: time.Now(), committed: result})
	}
	l.mu.Unlock()
	select {
	case r := <-result:
		return r.serial, r.err
	case <-ctx.Done():
		return 0, errors.New("its write does not end")
	}
}

// Dropped returns the number of lines that were lost, because the queue was full or a write failed.
func (l *Log) Dropped() uint64 { return l.dropped.Load() }

// Close writes and signs all waiting lines, and a last one. It waits for that until ctx ends.
func (l *Log) Close(ctx context.Context) error {
	l.mu.Lock()
	l.closing = true
	l.wakeWriter()
	l.mu.Unlock()
	select {
	case <-l.done:
	case <-ctx.Done():
		return errors.New("close the audit log: its write does not end")
	}
	if l.failing {
		return errors.Join(errors.New("close the audit log: its last lines could not be written"), l.out.close())
	}
	return l.out.close()
}

// run is the writer.
func (l *Log) run() {
	defer close(l.done)
	ticks := l.cfg.Ticks
	if ticks == nil {
		ticker := time.NewTicker(signEvery)
		defer ticker.Stop()
		ticks = ticker.C
	}
	for last := false; !last; {
		var tick time.Time
		select {
		case <-l.wake:
		case tick = <-ticks:
		}
		var events []queued
		var lost uint64
		events, lost, last = l.take(tick)
		l.followRotation()
		l.write(events, lost, last || !tick.IsZero())
	}
}

// take empties the queue. At a tick it adds the counts of repeated refusals that are due, and at the end all of them.
func (l *Log) take(tick time.Time) (events []queued, lost uint64, last bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	events, lost, last = l.queue, l.unreported, l.closing
	l.queue, l.size, l.unreported = nil, 0, 0
	if last || !tick.IsZero() {
		for _, e := range l.repeats.due(tick, last) {
			events = append(events, queued{Event: e, at: time.Now()})
		}
	}
	if last {
		events = append(events, queued{Event: Event{Kind: stop}, at: time.Now()})
	}
	return events, lost, last
}

// followRotation continues in a new file if the present one was renamed. That one ends with a signature.
func (l *Log) followRotation() {
	if !l.out.rotated() {
		return
	}
	next, _, err := openOutput(l.cfg.Path)
	if err != nil { // the lines go on to the old file
		return
	}
	l.write(nil, 0, true)
	_ = l.out.close() // its lines are on disk, or the error is logged
	l.out = next
}

// write writes the lines of events, after one that counts lost lines. It signs them if sign is set, or if a Commit waits.
func (l *Log) write(events []queued, lost uint64, sign bool) {
	next, now := l.chain, time.Now()
	var lines []byte
	if lost > 0 {
		lines = next.append(lines, Line{Event: Event{Kind: dropped, Count: lost}}, now)
	}
	first := next.last.Serial + 1
	for _, q := range events {
		lines = next.append(lines, Line{Event: q.Event}, q.at)
		sign = sign || q.committed != nil
	}
	if sign {
		lines = next.sign(lines, now)
	}
	if len(lines) == 0 {
		return
	}
	err := l.out.write(lines, sign)
	if err != nil {
		l.mu.Lock()
		l.unreported += lost + uint64(len(events))
		l.mu.Unlock()
		l.dropped.Add(uint64(len(events)))
	} else {
		l.chain = next
	}
	for i, q := range events {
		if q.committed != nil {
			q.committed <- committed{first + uint64(i), err}
		}
	}
	l.report(err)
	if err == nil && sign {
		if err := writeHead(l.cfg.HeadFile, l.chain.signed); err != nil {
			l.cfg.Log.Warn("the last signature of the audit log cannot be recorded in the data directory", "error", err)
		}
	}
}

// report logs when writes begin to fail, and when they work again.
func (l *Log) report(err error) {
	switch {
	case err != nil && !l.failing:
		l.cfg.Log.Error("the audit log cannot be written: lines are dropped, and administrative commands are refused", "error", err)
	case err == nil && l.failing:
		l.cfg.Log.Info("the audit log is written again")
	}
	l.failing = err != nil
}
