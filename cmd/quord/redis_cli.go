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

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/cli/client"
)

func (a *app) redisCLI() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "redis-cli [flags] COMMAND [ARGUMENT ...]",
		Aliases: []string{"valkey-cli"},
		Short:   "Send one command as redis-cli does, for health checks",
		Long: "Send one command and print its reply, for the health checks of containers. A link to this binary with the name\n" +
			"redis-cli does the same. As with the real one, the exit code is 0 after any reply, even an error, unless you give -e.",
		Example: "  quord redis-cli -h localhost -p 6379 -a secret ping",
		Args:    args(cobra.MinimumNArgs(1)),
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
	cmd.RunE = func(cmd *cobra.Command, words []string) (err error) {
		l := client.Login{Addr: net.JoinHostPort(*host, strconv.Itoa(*port)), Protocol: 2, Foreign: true}
		if *socket != "" {
			if l.Addr, err = filepath.Abs(*socket); err != nil {
				return err
			}
		}
		reply, err := a.sendOne(cmd.Context(), l, *user, cmp.Or(*password, os.Getenv("REDISCLI_AUTH"), os.Getenv("VALKEYCLI_AUTH")), words)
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

// sendOne returns the reply to a command. Like redis-cli, it sends the command even if the login has failed.
func (a *app) sendOne(ctx context.Context, l client.Login, user, password string, words []string) (any, error) {
	conn, err := l.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if password != "" {
		replies, err := conn.Exchange([][]any{{"AUTH", cmp.Or(user, "default"), password}}, client.ReplyTimeout)
		if err != nil {
			return nil, err
		}
		if refusal, refused := replies[0].(client.ReplyError); refused {
			fmt.Fprintln(a.err, "AUTH failed:", escaped(string(refusal)))
		}
	}
	var command []any
	for _, word := range words {
		command = append(command, word)
	}
	replies, err := conn.Exchange([][]any{command}, client.ReplyTimeout)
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
