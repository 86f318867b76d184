package bucket

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"gopkg.in/ini.v1"

	"github.com/quorddb/quord/internal/base/textfile"
)

const (
	// rereadEvery is the interval at which a file of credentials is read while requests are made.
	rereadEvery = time.Second
	// maxRefused is how long the storage may refuse all requests while somebody may still renew the file, or mend a policy.
	maxRefused = 5 * time.Minute
	// maxCredentialsFile bounds that file in bytes.
	maxCredentialsFile = 1 << 20
)

// access holds the credentials for S3 storage, from variables or from a file. The library's own reader of such files reads them only
// once, and may start programs or contact other hosts.
type access struct {
	file, profile string // empty with variables

	mu      sync.Mutex
	value   credentials.Value // guarded by mu
	read    time.Time         // guarded by mu
	refused time.Time         // guarded by mu; of the first refusal since the latest success
}

func newAccess(variable func(string) string) (*access, error) {
	id, secret, file := variable("AWS_ACCESS_KEY_ID"), variable("AWS_SECRET_ACCESS_KEY"), variable("AWS_SHARED_CREDENTIALS_FILE")
	switch {
	case id != "" && secret != "":
		return &access{value: valueOf(id, secret, variable("AWS_SESSION_TOKEN"))}, nil
	case file != "":
		return &access{file: file, profile: cmp.Or(variable("AWS_PROFILE"), "default")}, nil
	}
	return nil, errors.New("S3 storage needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_SHARED_CREDENTIALS_FILE")
}

func valueOf(id, secret, token string) credentials.Value {
	return credentials.Value{AccessKeyID: id, SecretAccessKey: secret, SessionToken: token, SignerType: credentials.SignatureV4}
}

// Retrieve implements credentials.Provider. While the file is being replaced, the former credentials stay in use.
func (a *access) Retrieve() (credentials.Value, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.file == "" || time.Since(a.read) < rereadEvery {
		return a.value, nil
	}
	value, err := a.readFile()
	if err == nil {
		a.value = value
	} else if a.value.AccessKeyID == "" {
		return value, fmt.Errorf("AWS_SHARED_CREDENTIALS_FILE: %w", err)
	}
	a.read = time.Now()
	return a.value, nil
}

// RetrieveWithCredContext implements credentials.Provider.
func (a *access) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	return a.Retrieve()
}

// IsExpired implements credentials.Provider. The client thus asks for each request.
func (*access) IsExpired() bool { return true }

func (a *access) readFile() (none credentials.Value, err error) {
	f, err := os.Open(a.file)
	if err != nil {
		return none, err
	}
	defer f.Close()
	text := textfile.NewReader(io.LimitReader(f, maxCredentialsFile))
	all, err := ini.LoadSources(ini.LoadOptions{InsensitiveKeys: true, SpaceBeforeInlineComment: true}, text)
	if err != nil { // its text may quote a secret
		return none, fmt.Errorf("%s: want a file in UTF-8 with lines like [%s] and aws_access_key_id = ID", a.file, a.profile)
	}
	get := func(name string) string { return all.Section(a.profile).Key(name).Value() }
	v := valueOf(get("aws_access_key_id"), get("aws_secret_access_key"), get("aws_session_token"))
	if v.AccessKeyID == "" || v.SecretAccessKey == "" {
		return none, fmt.Errorf("%s: want aws_access_key_id and aws_secret_access_key under [%s]; AWS_PROFILE chooses another profile", a.file, a.profile)
	}
	return v, nil
}

// note takes the result of a request, and adds ErrCredentials to a refusal that no retry mends.
func (a *access) note(err error) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch minio.ToErrorResponse(err).Code {
	case "ExpiredToken", "ExpiredTokenException", "TokenRefreshRequired":
		if a.file == "" {
			return fmt.Errorf("%w: %w", ErrCredentials, err)
		}
	case "InvalidToken", "InvalidTokenId", "InvalidAccessKeyId", "SignatureDoesNotMatch", "AccessDenied", "Unauthorized":
	default:
		if err == nil {
			a.refused = time.Time{}
		}
		return err
	}
	if a.refused.IsZero() {
		a.refused = time.Now()
	}
	if time.Since(a.refused) >= maxRefused {
		return fmt.Errorf("%w: %w", ErrCredentials, err)
	}
	return err
}
