package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/node/config"
)

// checks are the pages of a node that answer yes or no.
var checks = []string{"healthz", "readyz", "servingz", "leadingz", "expendable"}

const (
	// probeWithin is the time limit of one question. The node takes up to 5 s for /expendable.
	probeWithin = 10 * time.Second
	// maxAnswer bounds the text that is read from a page.
	maxAnswer = 4096
)

func (a *app) probe() *cobra.Command {
	var addr string
	var p patience
	var end bool
	cmd := &cobra.Command{
		Use:   "probe CHECK",
		Short: "Ask a node for healthz, readyz, servingz, leadingz or expendable; exit code 0 means yes",
		Long: "Ask a node for one of its pages /healthz, /readyz, /servingz, /leadingz and /expendable, and print the answer. The exit\n" +
			"code is 0 for yes, and 1 for no. Health checks and hooks use this verb, because the image has neither a shell nor curl.\n\n" +
			"With --addr, it first asks that node for its HTTP address, which needs the password. --http-addr does not. " + nodeVariable + "\n" +
			"counts like --addr only if it names this machine, because the yes of another node must not restart this one.",
		Example:   "  quord probe expendable --http-addr 10.0.0.1:7379 --wait 5m && systemctl restart quord",
		ValidArgs: checks,
		Args:      args(cobra.ExactArgs(1)),
	}
	t := a.targetFlags(cmd)
	prepare := cmd.PreRunE
	cmd.PreRunE = func(cmd *cobra.Command, given []string) error {
		if f := cmd.Flags(); !f.Changed("addr") && (f.Changed("http-addr") || !a.variableIsHere()) {
			return nil // no connection for Redis clients is needed, so its variables do not matter
		}
		return prepare(cmd, given)
	}
	cmd.RunE = func(cmd *cobra.Command, given []string) error {
		check, direct := strings.TrimPrefix(given[0], "/"), cmd.Flags().Changed("http-addr")
		_, _, err := net.SplitHostPort(addr)
		switch {
		case !slices.Contains(checks, check):
			return usagef("unknown check %q: allowed are %s", given[0], strings.Join(checks, " "))
		case err != nil || strings.ContainsAny(addr, "/@"):
			return usagef("--http-addr: want host:port, such as 127.0.0.1:7379")
		case direct && cmd.Flags().Changed("addr"):
			return usagef("--addr and --http-addr: want one of them")
		case p.wait < 0:
			return usagef("--wait %v: want 0 or more", p.wait)
		case p.name != "" && p.wait == 0:
			return usagef("--while-resolves extends a wait: want --wait too")
		case p.until != "" && p.wait == 0:
			return usagef("--until-gone shortens a wait: want --wait too")
		case end && (check != "expendable" || p.wait > 0):
			return usagef("--end-wait: want the check expendable, and no --wait")
		case end:
			return a.endWait(t.asJSON)
		}
		ctx := cmd.Context()
		if check == "expendable" && p.wait > 0 {
			var stop func()
			ctx, stop = a.untilEndWait(ctx)
			defer stop()
		}
		if !direct && t.source == nodeVariable {
			fmt.Fprintf(a.err, "quord: asking %s\n", t.described())
		}
		known := direct || t.source != nodeVariable && !cmd.Flags().Changed("addr")
		answer, err := awaitYes(ctx, p, func(ctx context.Context) (_ string, err error) {
			if !known {
				if addr, err = t.httpAddr(ctx); err != nil {
					return "", err
				}
				known = true
			}
			return askPage(ctx, "http://"+addr+"/"+check)
		})
		switch {
		case err != nil && errors.Is(context.Cause(ctx), errWaitEnded):
			return errWaitEnded
		case err != nil:
			return err
		case t.asJSON:
			return printJSON(a.out, map[string]any{"answer": answer})
		}
		_, err = fmt.Fprintln(a.out, answer)
		return err
	}
	cmd.Flags().StringVar(&addr, "http-addr", "127.0.0.1:7379", "the node's address for HTTP: `host:port`")
	cmd.Flags().DurationVar(&p.wait, "wait", 0, "how long to ask again after a no")
	cmd.Flags().StringVar(&p.name, "while-resolves", "", "--wait begins anew after each no while this `host` has addresses, such as a Service of other pods")
	cmd.Flags().StringVar(&p.until, "until-gone", "", "--wait ends early if this `host` no longer exists, such as a Service that was uninstalled")
	cmd.Flags().BoolVar(&end, "end-wait", false, "ask no node, but make this user's waiting \"probe expendable\" on this machine give up, such as the hook of a pod")
	config.AcceptDays(cmd.Flags())
	return cmd
}

// httpAddr asks the node for the address of its pages.
func (t *target) httpAddr(ctx context.Context) (string, error) {
	c := t.dial(probeWithin)
	defer c.Close()
	var r admin.Ring
	if err := c.Ask(ctx, &r, "QUORD.RING"); err != nil {
		return "", err
	}
	self, err := ownEntry(ctx, c, r)
	if err != nil {
		return "", err
	}
	_, port, err := net.SplitHostPort(self.HTTPAddr)
	if err != nil {
		return "", fmt.Errorf("the node at %s has no --http-addr", t.addr)
	}
	// On another machine, the node's loopback address would lead to a wrong node.
	if host, _, err := net.SplitHostPort(t.addr); err == nil && isLoopback(self.HTTPAddr) && !isLoopback(t.addr) {
		return net.JoinHostPort(host, port), nil
	}
	return self.HTTPAddr, nil
}

// variableIsHere reports whether nodeVariable names a node on this machine. If it names another one, it says that this is ignored.
func (a *app) variableIsHere() bool {
	url, _, err := a.parseAddress(a.variable(nodeVariable))
	if a.variable(nodeVariable) == "" || err != nil {
		return false
	}
	host, _, _ := net.SplitHostPort(url.Addr) // ParseAddress has added the port
	own, _ := net.InterfaceAddrs()            // without them, only loopback is here
	if isLoopback(url.Addr) || slices.ContainsFunc(own, func(o net.Addr) bool { return strings.HasPrefix(o.String(), host+"/") }) {
		return true
	}
	fmt.Fprintf(a.err, "quord: asking the node on this machine; --addr asks the one that %s names\n", nodeVariable)
	return false
}

func isLoopback(addr string) bool {
	host, _, _ := net.SplitHostPort(addr)
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}

// patience says how long a probe asks again.
type patience struct {
	wait time.Duration
	// name, if not empty, is a host. While it has addresses, the wait counts from the node's latest no. So a pod that is to stop stays as
	// long as other pods go on and need it, but not if all of them stop, and not if its node hangs.
	name string
	// until, if not empty, is a host. The wait ends when it has no addresses, so that the pods of an uninstalled cluster stop at once.
	until string
}

// renews reports whether the wait begins anew after an error of askPage.
func (p patience) renews(ctx context.Context, err error) bool {
	return p.name != "" && errors.As(err, new(refusal)) && !isGone(ctx, p.name)
}

// isGone reports whether a host has no addresses. If the resolver fails, the host still counts as there.
func isGone(ctx context.Context, host string) bool {
	ctx, cancel := context.WithTimeout(ctx, probeWithin)
	defer cancel()
	var failure *net.DNSError
	_, err := net.DefaultResolver.LookupHost(ctx, host)
	return errors.As(err, &failure) && failure.IsNotFound
}

// refusal is the text of a page that answers no.
type refusal string

func (r refusal) Error() string { return string(r) }

// awaitYes asks for a page until it answers yes, or until the wait has passed. It asks at least once.
func awaitYes(ctx context.Context, p patience, ask func(context.Context) (string, error)) (answer string, err error) {
	for end := time.Now().Add(p.wait); ; {
		answer, err = ask(ctx)
		if err != nil && p.until != "" && isGone(ctx, p.until) {
			return "", fmt.Errorf("%s no longer exists, so the wait ends: %w", p.until, err)
		}
		if p.renews(ctx, err) {
			end = time.Now().Add(p.wait)
		} else if err == nil || !time.Now().Before(end) {
			return answer, err
		}
		select {
		case <-time.After(waitEvery):
		case <-ctx.Done():
			return "", fmt.Errorf("interrupted: %w", err)
		}
	}
}

// askPage returns the text of a page. Any status but 200 makes the text an error.
func askPage(ctx context.Context, url string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	// The default transport would use the proxy of the environment.
	direct := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: probeWithin}
	resp, err := direct.Do(req)
	if err != nil {
		return "", fmt.Errorf("the node does not answer at its --http-addr: %w", err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
	text := strings.TrimSpace(string(body))
	switch {
	case err != nil:
		return "", fmt.Errorf("read %s: %w", url, err)
	case resp.StatusCode == http.StatusOK:
		return text, nil
	case resp.StatusCode == http.StatusServiceUnavailable && text != "":
		return "", refusal(text)
	}
	return "", fmt.Errorf("%s answers %s", url, resp.Status)
}
