package audit

import (
	"bytes"
	"compress/gzip"
	"crypto/ed25519"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

var testKey = ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// testConfig returns the settings of a log in a new directory, which signs only at the ticks of the test.
func testConfig(t *testing.T) (Config, chan time.Time) {
	dir, ticks := t.TempDir(), make(chan time.Time)
	return Config{Path: filepath.Join(dir, "log"), HeadFile: filepath.Join(dir, "head"), Key: testKey, Log: slog.New(slog.DiscardHandler), Ticks: ticks}, ticks
}

// session opens a log, commits an event for each user, and closes the log.
func session(t *testing.T, cfg Config, users ...string) {
	t.Helper()
	l, err := Open(cfg)
	must(t, err)
	for _, user := range users {
		_, err := l.Commit(t.Context(), Event{Kind: Login, User: user})
		must(t, err)
	}
	must(t, l.Close(t.Context()))
}

func read(t *testing.T, path string) []byte {
	t.Helper()
	b, err := os.ReadFile(path)
	must(t, err)
	return b
}

func verify(log []byte) (Report, error) { return VerifyFiles([]string{"-"}, bytes.NewReader(log), 0) }

func linesOf(t *testing.T, log []byte, kind string) (lines []Line) {
	t.Helper()
	for text := range bytes.Lines(log) {
		l, err := decodeLine(text)
		must(t, err)
		if kind == "" || l.Kind == kind {
			lines = append(lines, l)
		}
	}
	return lines
}

// sample returns a short log with a signature after each user.
func sample(users ...string) (log []byte, c chain) {
	c = newChain(testKey)
	log = c.sign(c.append(nil, Line{Event: Event{Kind: start}}, time.Unix(1, 0)), time.Unix(1, 0))
	for _, user := range users {
		log = c.sign(c.append(log, Line{Event: Event{Kind: Login, User: user}}, time.Unix(2, 0)), time.Unix(3, 0))
	}
	return log, c
}

func TestEveryChangeIsFound(t *testing.T) {
	log, _ := sample("a", "b")
	if r, err := verify(log); err != nil || r.Lines != 6 || r.First != 1 {
		t.Fatalf("%+v, %v", r, err)
	}
	found := func(how string, changed []byte) {
		if _, err := verify(changed); err == nil {
			t.Fatalf("not found: %s\n%s", how, changed)
		}
	}
	for i := range log {
		for _, bit := range []byte{1, 0x20} {
			changed := slices.Clone(log)
			changed[i] ^= bit
			found(fmt.Sprint("a changed byte at ", i), changed)
		}
		found(fmt.Sprint("a missing byte at ", i), slices.Concat(log[:i], log[i+1:]))
		found(fmt.Sprint("a further byte at ", i), slices.Concat(log[:i], []byte(" "), log[i:]))
	}
	lines := slices.Collect(bytes.Lines(log))
	for i := 1; i < len(lines); i++ {
		found("a missing line", slices.Concat(slices.Concat(lines[:i], lines[i+1:])...))
		found("a repeated line", slices.Concat(slices.Concat(lines[:i+1], lines[i:])...))
		found("two lines in another order", slices.Concat(slices.Concat(lines[:i-1], lines[i:i+1], lines[i-1:i], lines[i+1:])...))
	}
}

// The hashes need no key.
func TestAChainThatWasComputedAnewIsFound(t *testing.T) {
	log, _ := sample("a", "b")
	for _, keepSignatures := range []bool{true, false} {
		var forged []byte
		var last Link
		for _, l := range linesOf(t, log, "") {
			if l.Kind == signature && !keepSignatures {
				continue
			}
			l.Serial, l.Previous, l.User = last.Serial+1, last.Hash, strings.ReplaceAll(l.User, "a", "innocent")
			last, forged = linkOf(l.Serial, l.encode()), append(append(forged, l.encode()...), '\n')
		}
		if _, err := verify(forged); err == nil {
			t.Errorf("a forged chain has passed:\n%s", forged)
		}
	}
	other := newChain(ed25519.NewKeyFromSeed(bytes.Repeat([]byte{1}, ed25519.SeedSize)))
	other.node = newChain(testKey).node
	if _, err := verify(other.sign(other.append(nil, Line{Event: Event{Kind: start}}, time.Now()), time.Now())); err == nil {
		t.Error("another key has signed for the node")
	}
}

func TestTheChainGoesOnAcrossRestartsAndRotation(t *testing.T) {
	cfg, _ := testConfig(t)
	session(t, cfg, "a")
	session(t, cfg, "b")
	must(t, os.Rename(cfg.Path, cfg.Path+".2")) // while the node is down
	l, err := Open(cfg)
	must(t, err)
	if _, err := Open(cfg); err == nil {
		t.Error("two logs write to one file")
	}
	l.Note(Event{Kind: Login, User: "c"})
	must(t, os.Rename(cfg.Path, cfg.Path+".1"))
	must(t, l.Close(t.Context()))

	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err = w.Write(read(t, cfg.Path+".2"))
	must(t, errors.Join(err, w.Close(), os.WriteFile(cfg.Path+".2.gz", packed.Bytes(), 0o600)))
	files := []string{cfg.Path, cfg.Path + ".1", cfg.Path + ".2.gz"}
	if r, err := VerifyFiles(files, nil, 0); err != nil || r.First != 1 || r.Lines != r.Last || len(r.Unsigned) > 0 {
		t.Errorf("%+v, %v", r, err)
	}
	for _, alone := range files {
		if _, err := VerifyFiles([]string{alone}, nil, 0); err != nil {
			t.Errorf("one file alone: %v", err)
		}
	}
	if _, err := VerifyFiles([]string{files[0], files[2]}, nil, 0); err == nil {
		t.Error("a missing file is not found")
	}
}

func TestAnEndThatWasRemovedBeforeARestartIsFound(t *testing.T) {
	for _, forged := range []int{0, 10} {
		cfg, _ := testConfig(t)
		session(t, cfg, "a", "b")
		kept := slices.Collect(bytes.Lines(read(t, cfg.Path)))[:4]
		c, log := newChain(testKey), slices.Concat(kept...)
		c.last = linkOf(4, bytes.TrimSpace(kept[3]))
		for range forged {
			log = c.append(log, Line{Event: Event{Kind: Login}}, time.Now())
		}
		must(t, os.WriteFile(cfg.Path, log, 0o600))
		session(t, cfg)
		if _, err := verify(read(t, cfg.Path)); err == nil || !strings.Contains(err.Error(), "that signature is missing") {
			t.Errorf("with %d forged lines: %v", forged, err)
		}
	}
}

// The node cannot know who wrote the lines after its last signature.
func TestLinesBeforeACrashStayUnsigned(t *testing.T) {
	for _, stream := range []bool{false, true} {
		cfg, _ := testConfig(t)
		log, c := sample("a")
		must(t, writeHead(cfg.HeadFile, c.signed))
		log = c.append(log, Line{Event: Event{Kind: Login, User: "late"}}, time.Now())
		out := bytes.NewBuffer(log)
		if stream {
			cfg.Path, cfg.Stream = "", out
			session(t, cfg)
		} else {
			must(t, os.WriteFile(cfg.Path, append(log, "{\"serial\":6,\"ti\x00\x00"...), 0o600))
			session(t, cfg)
			out = bytes.NewBuffer(read(t, cfg.Path))
		}
		if r, err := verify(out.Bytes()); err != nil || !slices.Equal(r.Unsigned, []Range{{5, 5}}) {
			t.Errorf("stream %t: %+v, %v", stream, r, err)
		}
	}
}

// Lines after a stop cannot be those of a crash, so a warning would not do.
func TestLinesThatWereAddedAfterAStopAreFound(t *testing.T) {
	for _, kinds := range [][]string{{Login}, {start, Login}} {
		cfg, _ := testConfig(t)
		session(t, cfg, "a")
		head, err := readHead(cfg.HeadFile)
		must(t, err)
		c, log := newChain(testKey), read(t, cfg.Path)
		c.last = head
		for _, kind := range kinds {
			log = c.append(log, Line{Event: Event{Kind: kind}}, time.Now())
		}
		must(t, os.WriteFile(cfg.Path, log, 0o600))
		session(t, cfg)
		if r, err := verify(read(t, cfg.Path)); err == nil || !strings.Contains(err.Error(), "was added") {
			t.Errorf("%q: %+v, %v", kinds, r, err)
		}
	}
}

func TestAnotherFileIsLeftAlone(t *testing.T) {
	for _, text := range []string{"notes\n", "notes", "{\"level\":1}\n"} {
		cfg, _ := testConfig(t)
		must(t, os.WriteFile(cfg.Path, []byte(text), 0o600))
		if _, err := Open(cfg); err == nil || string(read(t, cfg.Path)) != text {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestNamesStayText(t *testing.T) {
	cfg, _ := testConfig(t)
	names := []string{"a\n{\"serial\":1}", `"quoted" \`, "\x1b[2J\u009b\u202e\x7f", "größe 🔑", `,"signature":"`}
	session(t, cfg, append(names, "\xff\xfe")...)
	log := read(t, cfg.Path)
	var users []string
	for _, l := range linesOf(t, log, Login) {
		users = append(users, l.User)
	}
	if _, err := verify(log); err != nil || !slices.Equal(users, append(names, `\xff\xfe`)) {
		t.Errorf("%q, %v", users, err)
	}
	if bytes.ContainsFunc(log, func(r rune) bool { return r != '\n' && (r < ' ' || r > '~') }) {
		t.Errorf("the log is not printable: %q", log)
	}
}

func TestTheLongestEventIsALine(t *testing.T) {
	cfg, _ := testConfig(t)
	var keys Names
	for range 100 {
		keys.Add(make([]byte, 1<<20))
	}
	l, err := Open(cfg)
	must(t, err)
	l.Note(Event{Kind: Write, User: keys.List[0], Keys: keys.List, Omitted: keys.Omitted})
	must(t, l.Close(t.Context()))
	if _, err := verify(read(t, cfg.Path)); err != nil || keys.Omitted+len(keys.List) != 100 || keys.Omitted == 0 {
		t.Errorf("%d keys are omitted: %v", keys.Omitted, err)
	}
}

// disk is a stream that can fail, and that hangs while a test holds its lock.
type disk struct {
	sync.Mutex
	bytes.Buffer
	full bool
}

func (d *disk) Write(b []byte) (int, error) {
	d.Lock()
	defer d.Unlock()
	if d.full {
		return 0, errors.New("no space left")
	}
	return d.Buffer.Write(b)
}

func (d *disk) setFull(full bool) { d.Lock(); d.full = full; d.Unlock() }

func openOnDisk(t *testing.T) (*Log, *disk, chan time.Time) {
	cfg, ticks := testConfig(t)
	d := &disk{}
	cfg.Path, cfg.Stream = "", d
	l, err := Open(cfg)
	must(t, err)
	return l, d, ticks
}

func TestLostLinesAreCounted(t *testing.T) {
	l, d, _ := openOnDisk(t)
	d.setFull(true)
	l.Note(Event{Kind: Write})
	if _, err := l.Commit(t.Context(), Event{Kind: Write}); err == nil {
		t.Error("Commit has ignored the failed write")
	}
	d.setFull(false)
	d.Lock()
	const events = 700 // more than the queue holds, even if the writer has taken a full one
	large := Event{Kind: Write, Keys: slices.Repeat([]string{strings.Repeat("k", maxText)}, 60)}
	for range events {
		l.Note(large)
	}
	d.Unlock()
	must(t, l.Close(t.Context()))
	r, err := verify(d.Bytes())
	if written := bytes.Count(d.Bytes(), []byte(`"event":"write"`)); err != nil || r.Dropped <= 2 || r.Dropped != l.Dropped() || written+int(r.Dropped) != events+2 {
		t.Errorf("%d lines are written, %d dropped: %+v, %v", written, l.Dropped(), r, err)
	}
}

func TestRepeatedRefusalsAreCountedAndATickSigns(t *testing.T) {
	l, d, ticks := openOnDisk(t)
	for port := range 1000 {
		l.NoteRefusal(Event{Kind: Refusal, User: "u", Address: fmt.Sprint("10.0.0.1:", port)})
		l.NoteRefusal(Event{Kind: Refusal, User: "v", Keys: []string{fmt.Sprint(port)}})
	}
	ticks <- time.Now().Add(countFor)
	ticks <- time.Now() // the first one has been handled
	d.Lock()
	log := slices.Clone(d.Bytes())
	d.Unlock()
	lines, all := linesOf(t, log, Refusal), uint64(0)
	for _, line := range lines {
		all += max(line.Count, 1)
	}
	if _, err := verify(log); err != nil || len(lines) != maxListed+2 || all != 2000 {
		t.Errorf("%d lines stand for %d refusals: %v", len(lines), all, err)
	}
	must(t, l.Close(t.Context()))
}

// Only the key can sign, so whatever passes has no other signatures than the sample.
func FuzzVerify(f *testing.F) {
	log, _ := sample("a", "b")
	f.Add(log)
	f.Fuzz(func(t *testing.T, input []byte) {
		r, err := verify(input)
		if err == nil && r.Last != 2 && r.Last != 4 && r.Last != 6 {
			t.Fatalf("%q has passed: %+v", input, r)
		}
	})
}
