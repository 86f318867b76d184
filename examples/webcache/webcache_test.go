package main

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorddb/quord/examples/internal/rig"
)

func TestMain(m *testing.M) { rig.Main(m, main) }

// Thirty visitors at three proxies cause one request, although the leader of the page dies while the origin answers.
func TestOneRequestToTheOrigin(t *testing.T) {
	t.Parallel()
	var requests atomic.Int32
	killed := make(chan struct{})
	origin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n := requests.Add(1)
		select {
		case <-killed:
		case <-r.Context().Done():
		}
		w.Header().Set("Cache-Control", "max-age=3600")
		fmt.Fprint(w, "answer ", n)
	}))
	t.Cleanup(origin.Close)
	c := rig.Cluster(t)
	var proxies []string
	for _, n := range c.Nodes {
		proxies = append(proxies, rig.Serve(t, rig.Prefer(c, n), "-origin", origin.URL))
	}
	leader := rig.Leader(t, c, fmt.Sprintf("page:%x", sha256.Sum256([]byte(origin.URL+"/news"))))

	pages := make(chan string, 30)
	for i := range cap(pages) {
		go func() { pages <- rig.Get(proxies[i%3] + "/news") }()
	}
	rig.Eventually(t, func() error {
		if requests.Load() == 0 {
			return fmt.Errorf("the origin has no request")
		}
		return nil
	})
	rig.Must(t, leader.Kill())
	close(killed)
	for range cap(pages) {
		if page := <-pages; page != "200 answer 1" {
			t.Errorf("a visitor got %q", page)
		}
	}
	if n := requests.Load(); n != 1 {
		t.Errorf("the origin has had %d requests", n)
	}
}

// The proxy reaches no other site, and shares no private page.
func TestOnlyPublicPagesOfTheOrigin(t *testing.T) {
	t.Parallel()
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("another site was asked") }))
	t.Cleanup(other.Close)
	var visits atomic.Int32
	origin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/away":
			w.Header().Set("Location", other.URL)
			w.WriteHeader(http.StatusFound)
		case "/private":
			w.Header().Set("Cache-Control", "private")
			fmt.Fprint(w, visits.Add(1))
		case "/large":
			fmt.Fprint(w, strings.Repeat("x", maxPage+1))
		default:
			fmt.Fprint(w, "origin ", r.URL)
		}
	}))
	t.Cleanup(origin.Close)
	proxy := rig.Serve(t, "-origin", origin.URL)
	for _, step := range [][2]string{
		{"/a%2Fb?c=d", "200 origin /a%2Fb?c=d"},
		{"/away", "302 "},
		{"/private", "200 1"},
		{"/private", "200 2"},
		{"/large", "502 the origin does not answer, or its page has more than 16 MiB\n"},
	} {
		if got := rig.Get(proxy + step[0]); got != step[1] {
			t.Errorf("%s: %.100q, want %q", step[0], got, step[1])
		}
	}
	through, err := url.Parse(proxy)
	rig.Must(t, err)
	browser := http.Client{Transport: &http.Transport{Proxy: http.ProxyURL(through)}}
	if got := rig.Text(browser.Get(other.URL + "/x")); got != "200 origin /x" {
		t.Errorf("as a browser's proxy: %q", got)
	}
}

// The origin decides how long a page is shared.
func TestLifetime(t *testing.T) {
	for control, want := range map[string]time.Duration{
		"": defaultLifetime, "public, Max-Age=7200": time.Hour, `max-age=1, s-maxage="10800"`: 2 * time.Hour,
		"max-age=7200, no-store": 0, "no-cache": 0, "max-age=0": 0,
	} {
		pg := page{Status: 200, Header: http.Header{"Cache-Control": {control}}, Born: time.Now().Add(-time.Hour)}
		if got := max(pg.lifetime(), 0).Round(time.Minute); got != want {
			t.Errorf("a page of an hour with %q: %v, want %v", control, got, want)
		}
	}
	if got := (page{Status: 200, Header: http.Header{"Set-Cookie": {"a=b"}}}).lifetime(); got != 0 {
		t.Errorf("a page with a cookie: %v", got)
	}
}
