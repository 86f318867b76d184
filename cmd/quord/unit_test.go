package main

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
)

// Lines of different nodes must not be mixed, so that the log of a ring is readable.
func TestPrefixerWritesWholeLines(t *testing.T) {
	var out bytes.Buffer
	p := &prefixer{to: &out, prefix: "n1 | "}
	for _, piece := range []string{"a", "b\nc", "\n\nd"} {
		if n, err := p.Write([]byte(piece)); n != len(piece) || err != nil {
			t.Fatalf("Write(%q) = %d, %v", piece, n, err)
		}
	}
	p.flush()
	p.flush()
	if want := "n1 | ab\nn1 | c\nn1 | \nn1 | d\n"; out.String() != want {
		t.Errorf("wrote %q, want %q", out.String(), want)
	}
	out.Reset()
	_, _ = p.Write(bytes.Repeat([]byte("x"), 2*maxLine))
	if n := strings.Count(out.String(), "\n"); n != 2 || len(p.line) != 0 {
		t.Errorf("a line without an end is cut into %d, and %d bytes are kept", n, len(p.line))
	}
}

// If a node has ended before the user stops the ring, dev reports it, because it may be the reason for stopping.
func TestWatchTellsWhoHasEndedAtTheEnd(t *testing.T) {
	var out bytes.Buffer
	f := newSupervisor(&out, "", nil)
	for i := range maxDevNodes {
		c := &child{name: "gone", cmd: &exec.Cmd{Process: &os.Process{Pid: i}}}
		f.children = append(f.children, c, &child{name: "up"})
		f.ended <- c
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := f.watch(ctx); err != nil {
		t.Error(err)
	}
	if n := strings.Count(out.String(), "quord: gone (pid "); n != maxDevNodes {
		t.Errorf("%d of %d are reported:\n%s", n, maxDevNodes, &out)
	}
}

// A key with control characters must not affect the terminal, and no key may look like another one.
func TestPrintable(t *testing.T) {
	for in, want := range map[string]string{
		"plain": "plain", "grüße": "grüße", "a b": "a b", "": `""`, "a\nb": `"a\nb"`, "\x1b[2J": `"\x1b[2J"`, "\xff": `"\xff"`, "\u009b": `"\u009b"`,
		`"a\nb"`: `"\"a\\nb\""`, "a\u200bb": `"a\u200bb"`, "a ": `"a "`, "山田\u3000太郎\n": "\"山田\u3000太郎\\n\"",
	} {
		if got := printable(in); got != want {
			t.Errorf("printable(%q) = %s, want %s", in, got, want)
		}
	}
}

// A bug report contains the exact version.
func TestVCSCommit(t *testing.T) {
	settings := []debug.BuildSetting{{Key: "vcs.revision", Value: "0123456789abcdef"}, {Key: "vcs.modified", Value: "true"}}
	if got := vcsCommit(settings); got != "0123456789ab+changes" {
		t.Errorf("commit %s", got)
	}
	if got := vcsCommit(nil); got != "" {
		t.Errorf("no commit is %q", got)
	}
}

func TestBusy(t *testing.T) {
	s := admin.Status{Workers: []admin.Worker{
		{Name: "idle one", State: "idle"},
		{Name: "leave", State: "running", Done: 3, Total: 9, BytesPerSec: 1 << 20, EtaSec: 61},
		{Name: "transfers", State: "waiting", Why: "a node with room"},
	}}
	if got, want := busy(s), "leave 3 of 9, 1.0 MiB/s, 1m1s left; transfers, waits for a node with room"; got != want {
		t.Errorf("busy: %q, want %q", got, want)
	}
}

// Log lines of nodes and the status line must not damage each other.
func TestProgressKeepsLinesWhole(t *testing.T) {
	var out bytes.Buffer
	p := &progress{w: &out, live: true}
	p.show("1 of 2")
	p.show("1 of 2")
	_, _ = p.Write([]byte("a line\n"))
	p.show("")
	_, _ = p.Write([]byte("another\n"))
	if want := "\r\x1b[K1 of 2" + "\r\x1b[Ka line\n1 of 2" + "\r\x1b[K" + "another\n"; out.String() != want {
		t.Errorf("wrote %q, want %q", out.String(), want)
	}
	out.Reset()
	silent := &progress{w: &out}
	silent.show("1 of 2")
	_, _ = silent.Write([]byte("a line\n"))
	if out.String() != "a line\n" {
		t.Errorf("off a terminal: %q", out.String())
	}
}

// The progress of leaving includes the remaining time.
func TestHandedOver(t *testing.T) {
	for _, c := range []struct {
		done, total int
		took        time.Duration
		want        string
	}{
		{0, 1024, time.Second, "0 of 1024 tablets handed over"},
		{100, 1024, 2 * time.Second, "100 of 1024 tablets handed over, 50.0/s, 19s left"},
		{1, 1000, time.Minute, "1 of 1000 tablets handed over, 1.0/min, 16h39m0s left"},
		{16, 16, 4 * time.Second, "16 of 16 tablets handed over, 4.0/s"},
	} {
		if got := handedOver(c.done, c.total, c.took); got != c.want {
			t.Errorf("%d of %d after %v: %q, want %q", c.done, c.total, c.took, got, c.want)
		}
	}
}

// Tablets without a leader report no size, which must not look like a loss of data.
func TestDataCountsNameWhatIsLeftOut(t *testing.T) {
	for want, counts := range map[string]admin.TabletCounts{
		"3.0 MiB in 5000 keys": {Total: 4, Keys: 5000, Bytes: 3 << 20},
		"0 B in 0 keys, not counting the data of 1 tablet without a leader":     {Total: 1, Unavailable: 1},
		"3.0 MiB in 1 key, not counting the data of 2 tablets without a leader": {Total: 4, Unavailable: 2, Keys: 1, Bytes: 3 << 20},
	} {
		if got := dataCounts(counts); got != want {
			t.Errorf("%+v: %q, want %q", counts, got, want)
		}
	}
}
