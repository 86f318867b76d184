package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/client"
)

// waitEvery is the interval at which --wait queries the status.
const waitEvery = 250 * time.Millisecond

// awaitHealthy queries the status until the cluster is healthy. It prints the reason for waiting whenever the reason
// changes. It retries if the node is unreachable, because it may be starting, but not if the node returns an error.
func (a *app) awaitHealthy(ctx context.Context, c *client.Client, timeout time.Duration) (admin.Status, error) {
	limited := ctx
	if timeout > 0 {
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	p := newProgress(a.err)
	defer p.show("")
	told := ""
	for {
		// Do closes the client when its context ends, so use ctx here and not limited.
		var s admin.Status
		err := c.Ask(ctx, &s, "QUORD.STATUS")
		switch {
		case ctx.Err() != nil:
			return s, err
		case err == nil && s.Healthy:
			return s, nil
		case err != nil && !errors.Is(err, client.ErrUnreachable) && !errors.Is(err, client.ErrClosed):
			return s, err
		}
		why := strings.Join(s.Why, "; ")
		if err != nil {
			why = err.Error()
		}
		if why != told {
			told = why
			if p.live {
				p.show("waiting: " + why)
			} else {
				_, _ = io.WriteString(a.err, "waiting: "+why+"\n") // an error does not affect the result
			}
		}
		select {
		case <-time.After(waitEvery):
		case <-limited.Done():
			if ctx.Err() != nil {
				return s, errors.New("interrupted")
			}
			return s, fmt.Errorf("not healthy after %v: %s", timeout, why)
		}
	}
}
