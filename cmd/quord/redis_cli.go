package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/redis/command"
)

func (a *app) redisCLI() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "redis-cli [flags] COMMAND [ARGUMENT ...]",
		Aliases: []string{"valkey-cli"},
		Short:   "Send one command as redis-cli does, for health checks",
		Long: "Send one command and print its reply, for the health checks of containers. A link to this binary with the name\n" +
			"redis-cli does the same. As with the real one, the exit code is 0 after any reply, even an error, unless you give -e.",
		Example: "  quord redis-cli -h localhost -p 6379 -a secret ping",
	}
	f := cmd.Flags()
	f.SetInterspersed(false)
	f.Bool("help", false, "help for redis-cli") // without -h
	host := f.StringP("host", "h", "127.0.0.1", "the server's `host`")
	port := f.IntP("port", "p", 6379, "the server's `port`")
	socket := f.StringP("socket", "s", "", "the `path` of a Unix socket, in the place of host and port")
	user := f.String("user", "", "the `name` of the user")
	password := f.StringP("pass", "a", "", "the `password`; REDISCLI_AUTH gives it too")
	strict := f.BoolP("errors", "e", false, "exit with 1 after an error reply")
	f.Bool("raw", false, "has no effect: replies are always printed as they are")
	f.Bool("no-auth-warning", false, "has no effect")
	url := f.StringP("uri", "u", "", "the server, the login and the database as a `URL`: redis://USER:PASSWORD@HOST:PORT/NUMBER; other flags override its parts")
	database := f.IntP("db", "n", 0, "the `number` of the database")
	timeout := f.Float64P("timeout", "t", 0, "the `seconds` within which the connection must be made; 0 and longer times mean "+client.DialTimeout.String())
	rdb := f.String("rdb", "", "write all keys to an RDB `file` instead of sending a command; - is the standard output")
	version := f.BoolP("version", "v", false, "print the version of Redis that a node reports, and that of Quord")
	cmd.Args = func(cmd *cobra.Command, words []string) error {
		if *version {
			return nil
		}
		if *rdb != "" {
			return args(cobra.NoArgs)(cmd, words)
		}
		return args(cobra.MinimumNArgs(1))(cmd, words)
	}
	cmd.RunE = func(cmd *cobra.Command, words []string) (err error) {
		if *version {
			_, err := fmt.Fprintf(a.out, "redis-cli %s (Quord %s)\n", command.RedisVersion(format.Number(registry.Format)), thisBuild().Version)
			return err
		}
		if !(*timeout >= 0 && *timeout <= maxConnectSeconds) {
			return usagef("-t %v: want 0 to %d seconds", *timeout, maxConnectSeconds)
		}
		l := client.Login{Addr: net.JoinHostPort(*host, strconv.Itoa(*port))}
		if f.Changed("uri") {
			if l, _, err = client.ParseURL(*url); err != nil {
				return usagef("-u: %w", err)
			}
			if userinfo, _, _ := strings.Cut(*url, "@"); l.Password == "" && strings.Count(userinfo, ":") == 1 {
				l.User, l.Password = "", l.User // redis://PASSWORD@HOST
			}
		}
		if h, p, err := net.SplitHostPort(l.Addr); err == nil {
			if f.Changed("host") {
				h = *host
			}
			if f.Changed("port") {
				p = strconv.Itoa(*port)
			}
			l.Addr = net.JoinHostPort(h, p)
		}
		if *socket != "" {
			if l.Addr = *socket; !filepath.IsAbs(l.Addr) {
				l.Addr = "./" + l.Addr // the whole path may be too long for a socket
			}
		}
		if f.Changed("db") {
			l.Database = *database
		}
		l.User, l.Password = cmp.Or(*user, l.User), cmp.Or(*password, l.Password, os.Getenv("REDISCLI_AUTH"), os.Getenv("VALKEYCLI_AUTH"))
		within := time.Duration(*timeout * float64(time.Second))
		if *rdb != "" {
			write := func(to io.Writer) error { return l.FetchRDB(cmd.Context(), within, to) }
			if a.isOutput(*rdb) {
				return write(a.out)
			}
			return writeFile(*rdb, write)
		}
		reply, err := a.sendOne(cmd.Context(), l, within, words)
		refusal, refused := reply.(client.ReplyError)
		switch {
		case errors.Is(err, io.EOF) && strings.EqualFold(words[0], "shutdown"):
			return nil
		case err != nil:
			return fmt.Errorf("no reply from %s: %w", l.Addr, err)
		case refused && *strict:
			return refusal
		}
		printRaw(a.out, reply)
		return nil
	}
	return cmd
}

// maxConnectSeconds bounds -t.
const maxConnectSeconds = 1_000_000

// sendOne returns the reply to a command. Like redis-cli, it sends the command even if the login has failed. But if SELECT fails, it returns
// that reply, because the command would reach another database. within bounds the time for the connection, unless it is 0.
func (a *app) sendOne(ctx context.Context, l client.Login, within time.Duration, words []string) (any, error) {
	connecting, cancel := context.WithTimeout(ctx, cmp.Or(within, maxConnectSeconds*time.Second))
	defer cancel()
	conn, err := (&client.Login{Addr: l.Addr, TLS: l.TLS, Protocol: 2, Foreign: true}).Connect(connecting)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if l.Password != "" {
		replies, err := conn.Exchange([][]any{{"AUTH", cmp.Or(l.User, "default"), l.Password}}, client.ReplyTimeout)
		if err != nil {
			return nil, err
		}
		if refusal, refused := replies[0].(client.ReplyError); refused {
			fmt.Fprintln(a.err, "AUTH failed:", escaped(string(refusal)))
		}
	}
	if l.Database != 0 {
		replies, err := conn.Exchange([][]any{{"SELECT", l.Database}}, client.ReplyTimeout)
		if err != nil {
			return nil, err
		}
		if refusal, refused := replies[0].(client.ReplyError); refused {
			return refusal, nil
		}
	}
	var request []any
	for _, word := range words {
		request = append(request, word)
	}
	replies, err := conn.Exchange([][]any{request}, client.ReplyTimeout)
	if err != nil {
		return nil, err
	}
	return replies[0], nil
}

// printRaw prints each element of a reply on a line.
func printRaw(w io.Writer, reply any) {
	switch reply := reply.(type) {
	case nil:
		fmt.Fprintln(w)
	case []any:
		for _, element := range reply {
			printRaw(w, element)
		}
	default:
		fmt.Fprintln(w, reply)
	}
}
