// Package app holds the common parts of the examples: the connection to Quord, an HTTP server, and the end by Ctrl-C.
package app

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord"
)

var nodes = flag.String("quord", "", "`addresses` of nodes, with commas; QUORD_PASSWORD has their password (default: an embedded node)")

// Main parses the flags, and calls run with a client of Quord. The context ends with Ctrl-C. An error ends the program.
func Main(name string, run func(context.Context, *redis.Client) error) {
	flag.Parse()
	log.SetFlags(0)
	log.SetPrefix(name + ": ")
	if err := connect(name, run); err != nil {
		log.Fatal(err)
	}
}

func connect(name string, run func(context.Context, *redis.Client) error) (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	addrs, password := strings.Split(*nodes, ","), os.Getenv("QUORD_PASSWORD")
	if *nodes == "" {
		dir := filepath.Join("quord-data", name)
		node, failed := quord.Open(ctx, quord.Config{Dir: dir})
		if failed != nil {
			return failed
		}
		defer func() { err = errors.Join(err, node.Close()) }()
		log.Printf("embedded node at %s, with its data in %s", node.Addr(), dir)
		addrs, password = []string{node.Addr()}, ""
	}
	db := redis.NewClient(&redis.Options{
		Password: password,
		// Every node serves every key, so the first one that answers will do.
		Dialer: func(ctx context.Context, network, _ string) (c net.Conn, err error) {
			for _, addr := range addrs {
				if c, err = (&net.Dialer{Timeout: time.Second}).DialContext(ctx, network, addr); err == nil {
					break
				}
			}
			return c, err
		},
		ReadTimeout: 10 * time.Second, // longer than a node waits for a leader
		MaxRetries:  -1,               // a repeated HINCRBY would count twice; see Retry
	})
	defer db.Close()
	if err := db.Ping(ctx).Err(); err != nil {
		return fmt.Errorf("connect to Quord: %w", err)
	}
	return run(ctx, db)
}

// Retry calls try again while a node or a leader is lost, for up to half a minute. A failed write may have been
// executed, so try must do no harm when it is repeated.
func Retry(ctx context.Context, try func() error) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	for {
		err := try()
		var reply redis.Error
		passing := !errors.As(err, &reply) || redis.HasErrorPrefix(err, "CLUSTERDOWN") ||
			redis.HasErrorPrefix(err, "UNCERTAIN") || redis.HasErrorPrefix(err, "TRYAGAIN")
		if err == nil || !passing {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// Serve serves HTTP at addr until ctx ends.
func Serve(ctx context.Context, addr string, h http.Handler) error {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	log.Printf("serving http://%s", l.Addr())
	s := &http.Server{Handler: http.MaxBytesHandler(h, 64<<10), ReadTimeout: 10 * time.Second, MaxHeaderBytes: 64 << 10}
	context.AfterFunc(ctx, func() { _ = s.Close() }) // Serve reports errors of the listener
	if err := s.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}
