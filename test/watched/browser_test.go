//go:build soak

package watched

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
)

var pictures = flag.String("pictures", "", "a directory for screenshots of the console")

// stepTimeout bounds each step in the browser.
const stepTimeout = 90 * time.Second

// browser is a tab of chromium.
type browser struct {
	t   *testing.T
	ctx context.Context

	mu         sync.Mutex
	complaints []string // guarded by mu: the messages in the browser's console
}

func newBrowser(ctx context.Context, t *testing.T) *browser {
	t.Helper()
	path, err := exec.LookPath("chromium")
	must(t, err)
	ctx, stop := chromedp.NewExecAllocator(ctx, append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path), chromedp.DisableGPU,
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true), chromedp.StartTimeout(stepTimeout))...)
	t.Cleanup(stop)
	ctx, closeTab := chromedp.NewContext(ctx)
	t.Cleanup(closeTab)
	b := &browser{t: t, ctx: ctx}
	must(t, chromedp.Listen(ctx, b.note))
	t.Cleanup(func() { b.checkComplaints() })
	b.look("light", 1280)
	return b
}

func (b *browser) note(event any) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch e := event.(type) {
	case *runtime.EventExceptionThrown:
		b.complaints = append(b.complaints, fmt.Sprintf("%s %+v", e.ExceptionDetails.Text, e.ExceptionDetails.Exception))
	case *runtime.EventConsoleAPICalled:
		b.complaints = append(b.complaints, fmt.Sprintf("console.%s", e.Type))
	case *log.EventEntryAdded:
		if e.Entry.Level == "error" || e.Entry.Level == "warning" {
			b.complaints = append(b.complaints, e.Entry.Text+" "+e.Entry.URL)
		}
	}
}

// takeComplaints returns what the browser's console has shown since the last call.
func (b *browser) takeComplaints() (taken []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	taken, b.complaints = b.complaints, nil
	return taken
}

// checkComplaints fails if the browser's console has shown anything but the expected messages.
func (b *browser) checkComplaints(expected ...string) {
	b.t.Helper()
	for _, text := range b.takeComplaints() {
		if !slices.ContainsFunc(expected, func(pattern string) bool { return regexp.MustCompile(pattern).MatchString(text) }) {
			b.t.Errorf("the browser's console shows: %s", text)
		}
	}
}

func (b *browser) do(steps ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, stepTimeout)
	defer cancel()
	must(b.t, chromedp.Do(ctx, steps...))
}

// press gives an element the focus, and types keys. "\r" is Enter.
func (b *browser) press(selector, keys string) {
	b.t.Helper()
	b.await(fmt.Sprintf(`(e => (e.focus(), e.select?.(), e === document.activeElement))(document.querySelector(%q))`, selector), "^true$")
	b.do(chromedp.KeyEvent(keys))
}

// await waits until the value of an expression matches a pattern.
func (b *browser) await(expression, pattern string) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, stepTimeout)
	defer cancel()
	eventually(ctx, b.t, func() error {
		text, err := chromedp.Run(b.ctx, chromedp.Evaluate[string]("String("+expression+")"))
		if err != nil || !regexp.MustCompile(pattern).MatchString(text) {
			return fmt.Errorf("%s is %q, want %s; error: %v", expression, text, pattern, err)
		}
		return nil
	})
}

// sees waits until an element is visible, and its text matches a pattern.
func (b *browser) sees(selector, pattern string) {
	b.t.Helper()
	b.await(fmt.Sprintf(`(e => e.checkVisibility() ? e.innerText : "")(document.querySelector(%q))`, selector), pattern)
}

// look sets the colour scheme and the width.
func (b *browser) look(scheme string, width int64) {
	b.t.Helper()
	_, err := chromedp.Call(b.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{
		{Name: "prefers-color-scheme", Value: scheme}, {Name: "prefers-reduced-motion", Value: "reduce"},
	}})
	must(b.t, err)
	b.do(chromedp.EmulateViewport(width, 800))
}

// inEveryLook checks that neither the page nor a list scrolls sideways in any look, and saves the screenshots.
func (b *browser) inEveryLook(name string) {
	b.t.Helper()
	for _, look := range []struct {
		name, scheme string
		width        int64
	}{{"narrow", "light", 400}, {"dark", "dark", 1280}, {"light", "light", 1280}} {
		b.look(look.scheme, look.width)
		b.await("innerWidth", fmt.Sprintf("^%d$", look.width))
		b.await("document.documentElement.scrollWidth <= innerWidth", "true")
		b.picture(name + "-" + look.name)
		b.await(`[...document.querySelectorAll(".scroll")].filter(e => e.scrollWidth > e.clientWidth).map(e => e.id || e.parentNode.id)`, "^$")
	}
}

func (b *browser) picture(name string) {
	b.t.Helper()
	if *pictures != "" {
		png, err := chromedp.Run(b.ctx, chromedp.FullScreenshot(100))
		must(b.t, err)
		must(b.t, os.WriteFile(filepath.Join(*pictures, name+".png"), png, 0o644))
	}
}
