// Package rig runs an example and its cluster as real processes, for tests.
package rig

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/test/child"
	"github.com/quorddb/quord/test/cluster"
)

// patience bounds every wait.
const patience = 2 * time.Minute

// asExample is the variable with which the test's binary runs the example.
const asExample = "RUN_AS_EXAMPLE"

// Main runs the tests of an example. In the processes of Command it runs the example's main instead.
func Main(m *testing.M, main func()) {
	if os.Getenv(asExample) != "" {
		main()
		return
	}
	os.Unsetenv("QUORD_PASSWORD") // it belongs to the user's own cluster
	m.Run()
	if err := cluster.Cleanup(); err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
}

// Must ends the test if err is not nil.
func Must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Within returns a context for one wait.
func Within(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	return ctx
}

// Eventually calls try until it returns nil.
func Eventually(t *testing.T, try func() error) {
	t.Helper()
	ctx := Within(t)
	for range time.Tick(50 * time.Millisecond) {
		if err := try(); err == nil || ctx.Err() != nil {
			Must(t, err)
			return
		}
	}
}

// Cluster starts three nodes with four tablets.
func Cluster(t *testing.T) *cluster.Cluster {
	t.Helper()
	short.Skip(t, short.RealTime)
	c, err := cluster.New(cluster.Config{Tablets: 4})
	Must(t, err)
	t.Cleanup(func() { Must(t, c.Remove()) })
	Must(t, c.StartAll(Within(t)))
	return c
}

// Leader returns the node that leads the tablet of key.
func Leader(t *testing.T, c *cluster.Cluster, key string) (leader *cluster.Node) {
	t.Helper()
	Eventually(t, func() error {
		l, err := c.Lookup(t.Context(), c.Running()[0], key)
		for _, n := range c.Running() {
			if l.Leader != nil && l.Leader.Addr == n.Addr {
				leader = n
				return nil
			}
		}
		return errors.Join(err, fmt.Errorf("%s has no leader", key))
	})
	return leader
}

// Prefer returns the flag with the addresses of all nodes, beginning with first.
func Prefer(c *cluster.Cluster, first *cluster.Node) string {
	others := slices.DeleteFunc(c.Addresses(), func(addr string) bool { return addr == first.Addr })
	return "-quord=" + first.Addr + "," + strings.Join(others, ",")
}

// Command returns the example as a command, which ends with the test.
func Command(t *testing.T, args ...string) *exec.Cmd {
	t.Helper()
	self, err := os.Executable()
	Must(t, err)
	cmd := exec.CommandContext(t.Context(), self, args...)
	cmd.Dir, cmd.Env = t.TempDir(), append(os.Environ(), asExample+"=1")
	cmd.SysProcAttr = child.Attr()
	return cmd
}

// Serve starts the example at a free port, and returns its URL.
func Serve(t *testing.T, args ...string) string {
	t.Helper()
	cmd := Command(t, append(args, "-listen=127.0.0.1:0")...)
	stderr, err := cmd.StderrPipe()
	Must(t, errors.Join(err, cmd.Start()))
	log := bufio.NewReader(stderr)
	for {
		line, err := log.ReadString('\n')
		t.Log(strings.TrimSpace(line))
		if err != nil {
			t.Fatal("the example has ended:", cmd.Wait())
		}
		if _, url, ok := strings.Cut(line, ": serving "); ok {
			rest := make(chan []byte)
			go func() { b, _ := io.ReadAll(log); rest <- b }()
			t.Cleanup(func() { t.Logf("%s%v", <-rest, cmd.Wait()) })
			return strings.TrimSpace(url)
		}
	}
}

// Client follows no redirects, so that tests see them.
var Client = &http.Client{
	Timeout:       patience,
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// Text returns the status code and the body of a response, such as "200 hello", or the error.
func Text(res *http.Response, err error) string {
	if err != nil {
		return err.Error()
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%d %s", res.StatusCode, body)
}

// Get returns the Text of the response to a GET.
func Get(url string) string { return Text(Client.Get(url)) }
