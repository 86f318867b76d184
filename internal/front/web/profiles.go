package web

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"runtime/pprof"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/front/httpd"
)

// The profiles have the paths that `go tool pprof` expects. Package net/http/pprof is not used: it would add them, without a login, to the
// default server of a program that embeds a node.

// maxProfileSeconds bounds the time of a profile of the processor.
const maxProfileSeconds = 300

// profile returns the handler of a route that sends an administrator the profile that take writes.
func (c *Console) profile(take func(*http.Request, io.Writer) error) http.Handler {
	return c.route(func(w http.ResponseWriter, r *http.Request) error {
		if err := c.checkAdministrator(r); err != nil {
			return err
		}
		deadline := time.Now().Add(maxProfileSeconds*time.Second + queryTimeout)
		_ = http.NewResponseController(w).SetWriteDeadline(deadline) // fails only if the client has disconnected
		var profile bytes.Buffer
		err := take(r, &profile)
		if err == nil {
			w.Header().Set("Content-Type", "application/octet-stream")
			_, _ = profile.WriteTo(w) // the same
		}
		return err
	})
}

// checkAdministrator returns an error unless the user of a request may change the settings. The request may have basic authentication.
func (c *Console) checkAdministrator(r *http.Request) error {
	from := httpd.ClientOf(r).Addr
	v := c.cfg.Server().Visit(from)
	if user, password, ok := r.BasicAuth(); ok {
		v = c.cfg.Server().VisitAs(r.Context(), user, password, from)
	}
	if v == nil {
		return &failure{http.StatusUnauthorized, "a profile needs the name and the password of a user who may run CONFIG SET"}
	}
	if err := v.Check(0, "CONFIG", "SET", "maxmemory", "0"); err != nil {
		return &failure{http.StatusForbidden, "a profile needs a user who may run CONFIG SET"}
	}
	return c.checkOpenAccess(r, v)
}

func (c *Console) profileProcessor(r *http.Request, out io.Writer) error {
	text := cmp.Or(r.URL.Query().Get("seconds"), "30")
	seconds, err := strconv.Atoi(text)
	if err != nil || seconds < 1 || seconds > maxProfileSeconds {
		return &failure{http.StatusBadRequest, fmt.Sprintf("seconds is %.32q: want a whole number from 1 to %d", text, maxProfileSeconds)}
	}
	if err := pprof.StartCPUProfile(out); err != nil {
		return &failure{http.StatusConflict, "another profile of the processor is being taken"}
	}
	defer pprof.StopCPUProfile()
	ctx, cancel := context.WithTimeout(r.Context(), time.Duration(seconds)*time.Second)
	defer cancel()
	select {
	case <-ctx.Done():
	case <-c.closed.Done():
	}
	return nil
}

func profileHeap(_ *http.Request, out io.Writer) error { return pprof.Lookup("heap").WriteTo(out, 0) }
