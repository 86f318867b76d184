package web

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/quorddb/quord/internal/front/server"
)

const (
	// beat is the interval of a stream. A page that misses the beats knows that its node hangs.
	beat = time.Second
	// sendTimeout ends a stream if the browser does not read it.
	sendTimeout = 30 * time.Second
)

var errManyPages = &failure{http.StatusTooManyRequests, fmt.Sprintf("this node already serves %d open pages", maxStreams)}

// stream sends events until the page is closed, its login ends, or the node stops.
func (c *Console) stream(w http.ResponseWriter, r *http.Request) error {
	v, err := c.visitor(r)
	if err != nil {
		return err
	}
	if !c.streams.take() {
		return errManyPages
	}
	defer c.streams.give()
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(c.closed, cancel)()

	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("X-Accel-Buffering", "no") // for nginx
	s := sender{w: w, sent: map[string][]byte{}}
	ticker := time.NewTicker(beat)
	defer ticker.Stop()
	for user := v.Name(); r.Method == http.MethodGet && c.sendBeat(ctx, &s, v) == nil; {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return nil
		}
		if v, err = c.visitor(r); err != nil || v.Name() != user {
			s.sendValue("ended", true) // the page asks the route session for the reason
			break
		}
	}
	return nil // the response has begun; the page learns of an error when it connects again
}

// sendBeat sends all that has changed. The event "beat" has the node's time, and "refused" the reason for each missing kind of event.
func (c *Console) sendBeat(ctx context.Context, s *sender, v *server.Visitor) error {
	refused := map[string]string{}
	may := func(name, command string) bool {
		err := v.Check(0, command) // these commands concern no database
		if err != nil {
			refused[name] = message(err.Error())
		}
		return err == nil
	}
	s.sendValue("beat", time.Now().UnixMilli())
	if may("samples", "INFO") {
		var samples []sample
		if samples, s.samples = c.charts.after(s.samples); len(samples) > 0 {
			s.sendValue("samples", samples)
		}
	}
	for _, f := range c.feeds {
		if may(f.name, f.right) {
			s.send(f.name, f.current(ctx))
		}
	}
	if refused["health"] == "" {
		s.sendValue("changes", c.changeEvents(v))
		s.sendValue("proposed", c.proposedPrefixes(v))
	}
	s.sendValue("refused", refused)
	return s.err
}

// sender writes the events of one stream. After an error it writes no more.
type sender struct {
	w       http.ResponseWriter
	sent    map[string][]byte // the latest event of each kind
	samples int               // the number of the next sample
	err     error
}

func (s *sender) sendValue(name string, value any) {
	text, err := json.Marshal(value)
	if err != nil {
		s.err = err
	}
	s.send(name, text)
}

// send writes an event at once, unless it repeats the latest one of its kind.
func (s *sender) send(name string, text []byte) {
	if s.err != nil || bytes.Equal(text, s.sent[name]) {
		return
	}
	s.sent[name] = text
	control := http.NewResponseController(s.w)
	_ = control.SetWriteDeadline(time.Now().Add(sendTimeout)) // a broken connection also fails the write
	if _, s.err = fmt.Fprintf(s.w, "event: %s\ndata: %s\n\n", name, text); s.err == nil {
		s.err = control.Flush()
	}
}
