package bucket

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/quorddb/quord/internal/cli/bucket/mocks3"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func from(variables map[string]string) func(string) string {
	return func(name string) string { return variables[name] }
}

// An archive works in the same way in a directory and in S3 storage.
func TestBothKindsOfBucket(t *testing.T) {
	remote, err := Open(mocks3.Place+"/a/prefix", mocks3.Start(t).Variable)
	must(t, err)
	for _, b := range []Bucket{Dir(t.TempDir()), remote} {
		for _, name := range []string{"top/1/z", "top/2/a", "top/2/c", "top/3/a", "top/notes", "topmost/4/a"} {
			must(t, b.Put(t.Context(), name, []byte("data")))
		}
		if names, err := b.ListAfter(t.Context(), "top", "2/a"); err != nil || !slices.Equal(names, []string{"2/c", "3/a", "notes"}) {
			t.Errorf("%T lists %q, %v", b, names, err)
		}
		if names, err := b.ListAfter(t.Context(), "none", ""); err != nil || len(names) > 0 {
			t.Errorf("%T lists %q, %v in a missing folder", b, names, err)
		}
		if _, err := b.Get(t.Context(), "top/1/z", 3); !errors.Is(err, ErrTooLarge) {
			t.Errorf("%T beyond the limit: %v", b, err)
		}
		must(t, errors.Join(b.Delete(t.Context(), "top/1/z"), b.Delete(t.Context(), "top/1/z")))
		for _, name := range []string{"top/1/z", "top/2/b", "top/note", "none"} {
			if _, err := b.Get(t.Context(), name, 4); !errors.Is(err, ErrAbsent) {
				t.Errorf("%T has %s: %v", b, name, err)
			}
		}
	}
}

// A network file system that fails during a write leaves a part. The next try must not fail for ever because of that.
func TestAPartOfAFailedWriteIsReplaced(t *testing.T) {
	d := Dir(t.TempDir())
	must(t, os.WriteFile(d.Path("file"+Unfinished), []byte("d"), 0o600))
	must(t, d.Put(t.Context(), "file", []byte("data")))
}

// A private endpoint serves only the name that the user gives. Signing a URL shows the host, and makes no request.
func TestTheEndpointOfAWSIsKept(t *testing.T) {
	for _, host := range []string{"s3.eu-west-1.amazonaws.com", "s3.dualstack.eu-west-1.amazonaws.com"} {
		b, err := Open("s3://backups", from(map[string]string{
			"AWS_ENDPOINT_URL": "https://" + host, "AWS_REGION": "eu-west-1", "AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "secret",
		}))
		must(t, err)
		if u, err := b.(*s3).client.PresignedGetObject(t.Context(), "backups", "file", time.Minute, nil); err != nil || u.Host != "backups."+host {
			t.Errorf("%s has become %v, %v", host, u, err)
		}
	}
}

// A command goes on with the credentials that another program writes, also while their file is missing or half written.
func TestCredentialsAreReadAnew(t *testing.T) {
	server, file := mocks3.Start(t), filepath.Join(t.TempDir(), "credentials")
	variables := server.Variables()
	variables["AWS_ACCESS_KEY_ID"], variables["AWS_SHARED_CREDENTIALS_FILE"], variables["AWS_PROFILE"] = "", file, "quord"
	b, err := Open(mocks3.Place, from(variables))
	must(t, err)
	const profile = "\ufeff[quord]\r\naws_access_key_id = id\r\nAWS_SECRET_ACCESS_KEY=hidden\r\naws_session_token = "
	for _, step := range []struct{ content, token, problem string }{
		{"hidden", "", "want a file in UTF-8"},
		{"[default]\naws_access_key_id=id\naws_secret_access_key=hidden", "", "under [quord]"},
		{profile + "first#+/==", "first#+/==", ""},
		{"[quo", "first#+/==", ""},
		{profile + "second", "second", ""},
	} {
		must(t, os.WriteFile(file, []byte(step.content), 0o600))
		b.(*s3).access.read = time.Time{}
		err := b.Put(t.Context(), "file", []byte("data"))
		if step.problem != "" {
			if err == nil || !strings.Contains(err.Error(), step.problem) || strings.Contains(err.Error(), "hidden") {
				t.Errorf("with %q the error is %v", step.content, err)
			}
		} else if got := server.TakeRequests(); err != nil || got[0].Token != step.token {
			t.Errorf("with %q the requests are %v, %v", step.content, got, err)
		}
	}
}

// No command tries dead credentials for ever, and none ends because of a short refusal or a long outage.
func TestWhenRefusalsAreFinal(t *testing.T) {
	for _, c := range []struct {
		file, code    string
		atOnce, later bool
	}{
		{"", "ExpiredToken", true, true},
		{"file", "ExpiredToken", false, true},
		{"", "AccessDenied", false, true},
		{"", "InternalError", false, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			a := &access{file: c.file}
			isFinal := func() bool { return errors.Is(a.note(minio.ErrorResponse{Code: c.code}), ErrCredentials) }
			for range 2 {
				atOnce := isFinal()
				time.Sleep(maxRefused)
				if later := isFinal(); atOnce != c.atOnce || later != c.later {
					t.Errorf("%+v: final at once: %t, later: %t", c, atOnce, later)
				}
				must(t, a.note(nil))
			}
		})
	}
}
