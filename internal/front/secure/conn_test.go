package secure

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/front/authority"
	"github.com/quorddb/quord/internal/front/socket"
)

// pair returns both ends of a TLS connection on loopback.
func pair(t *testing.T) (*Conn, *tls.Conn) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ca, err := authority.New("test", time.Now())
	must(err)
	cert, err := authority.Issue(ca, nil, time.Now())
	must(err)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	defer l.Close()
	near, err := net.Dial("tcp", l.Addr().String())
	must(err)
	far, err := l.Accept()
	must(err)
	t.Cleanup(func() { near.Close(); far.Close() })
	must(errors.Join(near.SetDeadline(time.Now().Add(time.Minute)), far.SetDeadline(time.Now().Add(time.Minute))))
	client, shaken := tls.Client(near, &tls.Config{InsecureSkipVerify: true}), make(chan error, 1)
	go func() { shaken <- client.Handshake() }()
	if begins, err := Begins(far); !begins || err != nil {
		t.Fatalf("Begins = %t, %v", begins, err)
	}
	gate := NewGate(Config{Certificate: func(context.Context) (*tls.Certificate, error) { return cert, nil }, Timeout: time.Minute, Log: slog.New(slog.DiscardHandler)})
	server, err := gate.Handshake(t.Context(), far)
	must(errors.Join(err, <-shaken))
	return server, client
}

// A session takes the end of its input for the end of a pipeline, so the boundaries of records must not show.
func TestReadReturnsAllRecordsThatHaveArrived(t *testing.T) {
	server, client := pair(t)
	if socket.Raw(server) != nil {
		t.Fatal("the socket of a TLS connection can be written directly")
	}
	const records, size, overhead = 100, 100, 22
	for range records {
		if _, err := client.Write(make([]byte, size)); err != nil {
			t.Fatal(err)
		}
	}
	for tick, end := time.Tick(time.Millisecond), time.Now().Add(time.Minute); socket.Readable(server) < records*(size+overhead); <-tick {
		if time.Now().After(end) {
			t.Fatalf("only %d bytes have arrived", socket.Readable(server))
		}
	}
	if n, err := server.Read(make([]byte, 99*size)); n != 99*size || err != nil || server.Buffered() == 0 {
		t.Fatalf("the first read: %d, %v, with %d buffered", n, err, server.Buffered())
	}
	if n, err := server.Read(make([]byte, size)); n != size || err != nil || server.Buffered() != 0 {
		t.Fatalf("the second read: %d, %v, with %d buffered", n, err, server.Buffered())
	}
	_ = server.SetReadDeadline(time.Unix(1, 0))
	if _, err := server.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("after the deadline: %v", err)
	}
	_ = server.SetReadDeadline(time.Time{})
	client.Close()
	if _, err := server.Read(make([]byte, 1)); err != io.EOF {
		t.Fatalf("at the end: %v", err)
	}
}

func TestWriteContinuesAShortWriteNow(t *testing.T) {
	server, client := pair(t)
	text := make([]byte, 32<<20) // more than a socket takes
	_, _ = rand.NewChaCha8([32]byte{}).Read(text)
	sent := server.WriteNow(text)
	if sent == 0 || sent == len(text) {
		t.Fatalf("WriteNow has written %d bytes", sent)
	}
	go func() {
		_, _ = server.Write(text[sent:]) // the client notices an error
		server.Close()
	}()
	if got, err := io.ReadAll(client); !bytes.Equal(got, text) {
		t.Errorf("the client has received other bytes: %d, %v", len(got), err)
	}
}
