package bucket

import (
	"bytes"
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// s3 is a prefix in a bucket of S3 storage. The client gets its endpoint and its credentials, so it contacts no other address.
type s3 struct {
	client         *minio.Client
	access         *access
	bucket, prefix string
}

const (
	// s3Timeout bounds the transfer of one file, with all retries.
	s3Timeout = 10 * time.Minute
	// maxTries bounds the tries of a request whose reply is cut off or a wrong 404. The pause between two tries begins with firstPause, and doubles.
	maxTries   = 10
	firstPause = 50 * time.Millisecond
)

// openS3 returns the bucket at bucket/prefix.
func openS3(place string, variable func(string) string) (Bucket, error) {
	bucket, prefix, _ := strings.Cut(place, "/")
	if strings.ContainsAny(bucket, "@:") || strings.Contains(prefix, "?") { // without the text, which may contain a secret
		return nil, errors.New("want s3://bucket/prefix; the endpoint and the credentials come from AWS_ENDPOINT_URL, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	}
	if err := s3utils.CheckValidBucketName(bucket); err != nil {
		return nil, fmt.Errorf("s3://%s: %w", bucket, err)
	}
	endpoint, err := url.Parse(cmp.Or(variable("AWS_ENDPOINT_URL_S3"), variable("AWS_ENDPOINT_URL")))
	if err != nil || endpoint.Scheme != "https" && endpoint.Scheme != "http" || endpoint.Host == "" || endpoint.User != nil || strings.Trim(endpoint.Path, "/") != "" {
		return nil, errors.New("S3 storage needs AWS_ENDPOINT_URL: want https://host or http://host:port, without a path")
	}
	access, err := newAccess(variable)
	if err != nil {
		return nil, err
	}
	transport, err := minio.DefaultTransport(endpoint.Scheme == "https")
	if err != nil {
		return nil, err
	}
	transport.MaxIdleConnsPerHost = MaxRequests
	client, err := minio.New(endpoint.Host, &minio.Options{
		Creds: credentials.New(access), Transport: transport,
		Secure: endpoint.Scheme == "https", Region: cmp.Or(variable("AWS_REGION"), variable("AWS_DEFAULT_REGION")),
	})
	if err != nil {
		return nil, fmt.Errorf("AWS_ENDPOINT_URL: %w", err)
	}
	client.SetS3EnableDualstack(strings.Contains(endpoint.Host, "dualstack")) // the client's default leads past private endpoints of AWS
	return &s3{client, access, bucket, strings.Trim(prefix, "/")}, nil
}

func (s *s3) key(name string) string { return path.Join(s.prefix, name) }

// Path implements Bucket.
func (s *s3) Path(name string) string { return "s3://" + path.Join(s.bucket, s.key(name)) }

// Put implements Bucket.
func (s *s3) Put(ctx context.Context, name string, data []byte) error {
	ctx, cancel := context.WithTimeout(ctx, s3Timeout)
	defer cancel()
	_, err := s.client.PutObject(ctx, s.bucket, s.key(name), bytes.NewReader(data), int64(len(data)),
		minio.PutObjectOptions{DisableMultipart: true, SendContentMd5: true})
	return s.explain(err)
}

// explain turns the result of a request into an error of this package, if there is one for it.
func (s *s3) explain(err error) error {
	switch minio.ToErrorResponse(err).Code {
	case minio.NotImplemented:
		return fmt.Errorf("%w: %w", errors.ErrUnsupported, err)
	case "InvalidObjectState":
		return ErrCold
	}
	return s.access.note(err)
}

var errListed = errors.New("the storage lists the file, but answers 404 for it")

// explainFor is like explain for a request that names a file. A gateway without a route answers 404 too, so only a listing proves that the
// file is absent.
func (s *s3) explainFor(ctx context.Context, name string, err error) error {
	if minio.ToErrorResponse(err).Code != minio.NoSuchKey {
		return s.explain(err)
	}
	folder, file := path.Split(name)
	names, err := s.list(ctx, folder, "", false)
	switch {
	case err != nil:
		return fmt.Errorf("the storage answers 404 for the file, and its folder cannot be listed: %w", err)
	case slices.Contains(names, file):
		return errListed
	}
	return ErrAbsent
}

// again repeats a request while its reply is cut off, or is a wrong 404. The client repeats only the requests that fail before their reply begins.
func again[T any](ctx context.Context, request func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, s3Timeout)
	defer cancel()
	for n := 1; ; n++ {
		result, err := request(ctx)
		switch {
		case !isCut(err) && !errors.Is(err, errListed) || ctx.Err() != nil:
			return result, err
		case n == maxTries && isCut(err):
			return result, fmt.Errorf("the storage has cut off its reply %d times: %w", n, err)
		case n == maxTries:
			return result, err
		}
		select {
		case <-ctx.Done():
		case <-time.After(firstPause << (n - 1)):
		}
	}
}

var errCut = errors.New("the file has arrived in part")

// isCut reports whether an error may come from a connection that has ended in the middle of a reply.
func isCut(err error) bool {
	var op *net.OpError
	var xmlErr *xml.SyntaxError
	return errors.Is(err, errCut) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) ||
		errors.As(err, &op) && op.Op == "read" || errors.As(err, &xmlErr)
}

// Get implements Bucket.
func (s *s3) Get(ctx context.Context, name string, limit int64) ([]byte, error) {
	return again(ctx, func(ctx context.Context) ([]byte, error) { return s.get(ctx, name, limit) })
}

func (s *s3) get(ctx context.Context, name string, limit int64) ([]byte, error) {
	body, info, _, err := minio.Core{Client: s.client}.GetObject(ctx, s.bucket, s.key(name), minio.GetObjectOptions{})
	if err := s.explainFor(ctx, name, err); err != nil {
		return nil, err
	}
	defer body.Close()
	data, err := readAtMost(body, info.Size, limit)
	if err != nil && info.Size >= 0 && info.Size <= limit { // HTTP/2 and TLS have errors of their own
		err = fmt.Errorf("%w: %w", errCut, err)
	}
	return data, err
}

// List implements Bucket.
func (s *s3) List(ctx context.Context, folder string) ([]string, error) {
	return again(ctx, func(ctx context.Context) ([]string, error) { return s.list(ctx, folder, "", false) })
}

// ListAfter implements Bucket.
func (s *s3) ListAfter(ctx context.Context, folder, after string) ([]string, error) {
	return again(ctx, func(ctx context.Context) ([]string, error) { return s.list(ctx, folder, after, true) })
}

func (s *s3) list(ctx context.Context, folder, after string, deep bool) (names []string, err error) {
	prefix := strings.TrimPrefix(s.key(folder)+"/", "/")
	options := minio.ListObjectsOptions{Prefix: prefix, Recursive: deep}
	if after != "" {
		options.StartAfter = prefix + after
	}
	for object := range s.client.ListObjectsIter(ctx, s.bucket, options) {
		if object.Err != nil {
			return nil, s.explain(object.Err)
		}
		if name := strings.Trim(strings.TrimPrefix(object.Key, prefix), "/"); name > after {
			names = append(names, name)
		}
	}
	return names, s.explain(ctx.Err())
}

// Delete implements Bucket.
func (s *s3) Delete(ctx context.Context, name string) error {
	_, err := again(ctx, func(ctx context.Context) (struct{}, error) {
		return struct{}{}, s.explainFor(ctx, name, s.client.RemoveObject(ctx, s.bucket, s.key(name), minio.RemoveObjectOptions{}))
	})
	if errors.Is(err, ErrAbsent) { // Google's storage tells that, and AWS does not
		return nil
	}
	return err
}
