// Package mocks3 is S3 storage in memory for tests. It listens on loopback, counts requests, and has the habits of real providers: pages of
// a thousand names, files in cold storage, credentials that expire, and Google's 404 for the deletion of a missing file. It checks no signature.
//
// Several goroutines may use a Server.
package mocks3

import (
	"encoding/xml"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// Place is the URL of the server's only bucket.
const Place = "s3://backups"

const pageSize = 1000

// Request describes a request.
type Request struct {
	// Method is GET, PUT, DELETE or LIST.
	Method string
	// Name is that of the file, or the prefix of a listing.
	Name string
	// Token is the session token.
	Token string
}

// Server is the storage.
type Server struct {
	url string

	mu       sync.Mutex
	files    map[string][]byte    // guarded by mu
	sorted   []string             // guarded by mu; the names, or nil after a change
	requests []Request            // guarded by mu
	refuse   func(Request) string // guarded by mu
	misroute func(Request) bool   // guarded by mu
	delay    time.Duration        // guarded by mu
}

// Start starts a server that ends with the test.
func Start(t testing.TB) *Server {
	s := &Server{files: map[string][]byte{}}
	server := httptest.NewServer(http.HandlerFunc(s.serve))
	t.Cleanup(server.Close)
	s.url = server.URL
	return s
}

// Variables returns the environment variables that lead a client to the server.
func (s *Server) Variables() map[string]string {
	return map[string]string{"AWS_ENDPOINT_URL": s.url, "AWS_REGION": "here", "AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "secret"}
}

// Variable returns one of Variables.
func (s *Server) Variable(name string) string { return s.Variables()[name] }

// Store stores a file without a request.
func (s *Server) Store(name string, data []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.files[name], s.sorted = data, nil
}

// Refuse makes the server answer 403 with the error code that a function returns, unless that is empty. nil ends the refusals.
func (s *Server) Refuse(code func(Request) string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refuse = code
}

// Misroute makes the server answer the requests that a function chooses with "404 page not found", like a gateway without a route. nil ends that.
func (s *Server) Misroute(chooses func(Request) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.misroute = chooses
}

// Delay sets the time that each request takes.
func (s *Server) Delay(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.delay = d
}

// TakeRequests returns the requests since the last call.
func (s *Server) TakeRequests() (all []Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	all, s.requests = s.requests, nil
	return all
}

func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	var content io.Reader = r.Body
	if strings.HasPrefix(r.Header.Get("X-Amz-Content-Sha256"), "STREAMING") {
		content = httputil.NewChunkedReader(r.Body)
	}
	data, err := io.ReadAll(content)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	s.mu.Lock()
	status, body := s.answer(r, data)
	delay := s.delay
	s.mu.Unlock()
	time.Sleep(delay)
	w.Header().Set("Last-Modified", time.Unix(0, 0).UTC().Format(http.TimeFormat))
	w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	w.WriteHeader(status)
	_, _ = w.Write(body) // the client may have gone
}

func failure(code string) []byte {
	return fmt.Appendf(nil, "<Error><Code>%s</Code><Message>%[1]s</Message></Error>", code)
}

func (s *Server) answer(r *http.Request, data []byte) (status int, body []byte) {
	q, query := Request{r.Method, strings.TrimPrefix(r.URL.Path, "/backups/"), r.Header.Get("X-Amz-Security-Token")}, r.URL.Query()
	if query.Has("list-type") {
		q.Method, q.Name = "LIST", query.Get("prefix")
	}
	s.requests = append(s.requests, q)
	file, exists := s.files[q.Name]
	switch {
	case s.misroute != nil && s.misroute(q):
		return http.StatusNotFound, []byte("404 page not found\n")
	case s.refuse != nil && s.refuse(q) != "":
		return http.StatusForbidden, failure(s.refuse(q))
	case q.Method == "LIST":
		return http.StatusOK, s.page(q.Name, max(query.Get("start-after"), query.Get("continuation-token")), query.Get("delimiter") != "")
	case q.Method == http.MethodPut:
		s.files[q.Name], s.sorted = data, nil
		return http.StatusOK, nil
	case !exists:
		return http.StatusNotFound, failure("NoSuchKey")
	case q.Method == http.MethodDelete:
		delete(s.files, q.Name)
		s.sorted = nil
		return http.StatusNoContent, nil
	}
	return http.StatusOK, file
}

// page returns a page of the names after one. With folders, each folder stands for its files.
func (s *Server) page(prefix, after string, folders bool) []byte {
	if s.sorted == nil {
		s.sorted = slices.Sorted(maps.Keys(s.files))
	}
	var page struct {
		XMLName               xml.Name `xml:"ListBucketResult"`
		IsTruncated           bool
		NextContinuationToken string
		Contents              []struct{ Key string }
		CommonPrefixes        []struct{ Prefix string }
	}
	for n := 0; ; n++ {
		i, _ := slices.BinarySearch(s.sorted, max(prefix, after+"\x00"))
		if i == len(s.sorted) || !strings.HasPrefix(s.sorted[i], prefix) {
			break
		}
		if n == pageSize {
			page.IsTruncated, page.NextContinuationToken = true, after
			break
		}
		after = s.sorted[i]
		if folder, _, deeper := strings.Cut(after[len(prefix):], "/"); deeper && folders {
			page.CommonPrefixes = append(page.CommonPrefixes, struct{ Prefix string }{prefix + folder + "/"})
			after = prefix + folder + "/~"
		} else {
			page.Contents = append(page.Contents, struct{ Key string }{after})
		}
	}
	b, _ := xml.Marshal(page) // it has only texts
	return b
}
