package main

import (
	"context"
	"errors"
	"io"
	"log"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"time"
)

const (
	maxPage         = 16 << 20
	fetchTimeout    = 30 * time.Second
	defaultLifetime = time.Minute     // of a page without max-age
	errorLifetime   = 5 * time.Second // of a failure, so that an overloaded origin gets a rest
)

// page is a response of the origin.
type page struct {
	Status int
	Header http.Header
	Body   []byte
	Born   time.Time // when its age was zero
}

// fetch asks the origin, without any header of the visitor. A failure becomes a page too.
func fetch(ctx context.Context, target string) page {
	pg, err := request(ctx, target)
	if err != nil {
		log.Printf("fetch %q: %v", target, err)
		text := "the origin does not answer, or its page has more than 16 MiB\n"
		return page{http.StatusBadGateway, http.Header{"Content-Type": {"text/plain"}}, []byte(text), time.Now()}
	}
	return pg
}

func request(ctx context.Context, target string) (page, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, target, nil)
	if err != nil {
		return page{}, err
	}
	res, err := http.DefaultTransport.RoundTrip(req) // unlike a Client, it follows no redirect to another host
	if err != nil {
		return page{}, err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(io.LimitReader(res.Body, maxPage+1))
	if len(body) > maxPage {
		return page{}, errors.New("the page is too large")
	}
	res.Header.Del("Connection")
	res.Header.Del("Keep-Alive")
	age, _ := strconv.ParseUint(res.Header.Get("Age"), 10, 32) // zero if there is none
	return page{res.StatusCode, res.Header, body, time.Now().Add(-time.Duration(age) * time.Second)}, err
}

// lifetime returns how long other visitors may get the page. It is not positive for a private one.
func (pg page) lifetime() time.Duration {
	directives := map[string]string{}
	for d := range strings.SplitSeq(strings.ToLower(strings.Join(pg.Header.Values("Cache-Control"), ",")), ",") {
		name, value, _ := strings.Cut(strings.TrimSpace(d), "=")
		directives[name] = strings.Trim(value, `"`)
		if name == "private" || name == "no-store" || name == "no-cache" {
			return 0
		}
	}
	if pg.Header.Get("Set-Cookie") != "" {
		return 0
	}
	if pg.Status >= 500 {
		return errorLifetime
	}
	for _, name := range []string{"s-maxage", "max-age"} {
		if seconds, err := strconv.ParseUint(directives[name], 10, 32); err == nil {
			return time.Duration(seconds)*time.Second - time.Since(pg.Born)
		}
	}
	return defaultLifetime
}

func (pg page) write(w http.ResponseWriter, source string) {
	maps.Copy(w.Header(), pg.Header)
	w.Header().Set("X-Cache", source)
	w.Header().Set("Age", strconv.Itoa(max(int(time.Since(pg.Born).Seconds()), 0)))
	w.WriteHeader(pg.Status)
	_, _ = w.Write(pg.Body) // the visitor may have left
}
