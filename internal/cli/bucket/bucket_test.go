package bucket

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
)

// Open only reads its arguments. Without an endpoint and credentials there is no client, so none can look for them elsewhere.
func TestOpenNamesWhatIsMissing(t *testing.T) {
	all := map[string]string{"AWS_ENDPOINT_URL": "http://127.0.0.1:8333", "AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "hidden"}
	for _, c := range []struct{ place, variable, value, want string }{
		{"s3://backups/a/b/", "", "", ""},
		{"s3://backups", "AWS_ENDPOINT_URL", "", "needs AWS_ENDPOINT_URL"},
		{"s3://backups", "AWS_ENDPOINT_URL", "127.0.0.1:8333", "needs AWS_ENDPOINT_URL"},
		{"s3://backups", "AWS_ENDPOINT_URL", "http://127.0.0.1:8333/backups", "without a path"},
		{"s3://backups", "AWS_SECRET_ACCESS_KEY", "", "needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"},
		{"s3://id:hidden@backups", "", "", "the credentials come from"},
		{"s3://", "", "", "cannot be empty"},
		{"gs://backups", "", "", `"gs://": want a directory`},
		{"-", "", "", "want a directory"},
	} {
		b, err := Open(c.place, func(name string) string {
			if name == c.variable {
				return c.value
			}
			return all[name]
		})
		switch {
		case c.want == "" && (err != nil || b.Path("f") != "s3://backups/a/b/f"):
			t.Errorf("%s: %v", c.place, err)
		case c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "hidden")):
			t.Errorf("%s with %s=%q: got %v, want %s", c.place, c.variable, c.value, err, c.want)
		}
	}
}

// One connection that ends early must not end a restore of hours.
func TestACutReplyIsReadAgain(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body := "the content of a file"
		if r.URL.Query().Has("list-type") {
			body = "<ListBucketResult><Contents><Key>a</Key></Contents><Contents><Key>b</Key></Contents></ListBucketResult>"
		}
		w.Header().Set("Last-Modified", "Mon, 02 Jan 2006 15:04:05 GMT")
		w.Header().Set("Content-Length", strconv.Itoa(len(body)))
		sent := [...]int{0, len(body) / 2, len(body)}[(requests.Add(1)-1)%3]
		_, _ = io.WriteString(w, body[:sent]) // the server closes the connection after a short body
	}))
	defer server.Close()
	b, err := Open("s3://backups", func(name string) string {
		return map[string]string{"AWS_ENDPOINT_URL": server.URL, "AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "key", "AWS_REGION": "here"}[name]
	})
	if err != nil {
		t.Fatal(err)
	}
	if data, err := b.Get(t.Context(), "a", 100); string(data) != "the content of a file" || err != nil {
		t.Errorf("the file: %q, %v", data, err)
	}
	if names, err := b.List(t.Context(), ""); !slices.Equal(names, []string{"a", "b"}) || err != nil {
		t.Errorf("the list: %q, %v", names, err)
	}
}

func TestDir(t *testing.T) {
	d, ctx := Dir(filepath.Join(t.TempDir(), "new", "place")), t.Context()
	if err := d.Put(ctx, "folder/file", []byte("data")); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(d.Path("folder/file")); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v", info, err)
	}
	if data, err := d.Get(ctx, "folder/file", 4); err != nil || string(data) != "data" {
		t.Errorf("%q, %v", data, err)
	}
	if _, err := d.Get(ctx, "folder/file", 3); err == nil {
		t.Error("a file beyond the limit was read")
	}
	if err := errors.Join(d.Delete(ctx, "folder/file"), d.Delete(ctx, "folder/file")); err != nil {
		t.Fatal(err)
	}
	_, absent := d.Get(ctx, "folder/file", 4)
	if names, err := d.List(ctx, ""); err != nil || len(names) > 0 || !errors.Is(absent, ErrAbsent) {
		t.Errorf("after the deletion: %v, %v, %v", names, err, absent)
	}
}

// A listed file that cannot be opened must not count as absent, because --keep deletes a backup without a manifest.
func TestAListedFileIsNotAbsent(t *testing.T) {
	d := Dir(t.TempDir())
	must(t, os.Symlink("unmounted", d.Path("file")))
	if _, err := d.Get(t.Context(), "file", 4); err == nil || errors.Is(err, ErrAbsent) {
		t.Errorf("the error is %v", err)
	}
}
