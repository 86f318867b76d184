package server

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/fanout"
)

// `redis-cli --rdb` poses as a replica that wants only the first copy. It sends REPLCONF rdb-only 1 and SYNC, and gets:
//
//	a line feed now and then, until the file is ready
//	an error; or $LENGTH CR LF and the file; or, after REPLCONF capa eof, $EOF:MARK CR LF, the file and MARK
//
// The connection then ends. If it ends before the length or the mark is reached, the client knows that the file is incomplete.

// RDB is one moment of the cluster as a file of Redis.
type RDB interface {
	Size() int64
	Send(ctx context.Context, to io.Writer) error
	Close()
}

// PrepareRDB returns a file that lasts until it is closed or ctx ends. connect returns a connection that has all rights. memory bounds the
// bytes that it holds beside a few pages.
type PrepareRDB func(ctx context.Context, connect func() net.Conn, memory int64) (RDB, error)

const (
	// lineFeedEvery is the interval of the line feeds, which keep proxies from closing the connection.
	lineFeedEvery = time.Second
	// syncTimeout is the time in which the client must take each chunk. Its cut holds disk space, and keeps backups waiting.
	syncTimeout = time.Minute
	// endMarkSize is the length of MARK.
	endMarkSize = 40

	errNoReplicas = "ERR a replica of Redis cannot follow Quord: `redis-cli --rdb FILE` of Redis 7 or later gets one copy, " +
		"and `quord standby` keeps a second cluster up to date"
)

// syncOptions are the options of REPLCONF.
type syncOptions struct{ rdbOnly, endMark bool }

func replConf(c *session, args [][]byte, out []byte) []byte {
	if len(args)%2 == 0 {
		return resp.AppendError(out, errSyntax)
	}
	for i := 1; i < len(args); i += 2 {
		switch option, value := args[i], args[i+1]; {
		case is(option, "capa"):
			c.syncOptions.endMark = c.syncOptions.endMark || is(value, "eof")
		case is(option, "rdb-only"):
			if !is(value, "0") && !is(value, "1") {
				return resp.AppendError(out, "ERR value is out of range, value must between 0 and 1")
			}
			c.syncOptions.rdbOnly = is(value, "1")
		case is(option, "rdb-filter-only"):
			return resp.AppendError(out, "ERR the file always has all keys: FUNCTION DUMP returns only the functions")
		case is(option, "listening-port"), is(option, "ip-address"):
			return resp.AppendError(out, errNoReplicas)
		default:
			return resp.AppendError(out, fmt.Sprintf("ERR Unrecognized REPLCONF option: %.128s", option))
		}
	}
	return resp.AppendOK(out)
}

// syncRDB implements SYNC. It is a barrier, so all earlier replies have been written.
func syncRDB(c *session, args [][]byte, out []byte) []byte {
	switch {
	case !c.syncOptions.rdbOnly:
		return resp.AppendError(out, errNoReplicas)
	case c.srv.cfg.RDB == nil:
		return resp.AppendError(out, "ERR this node makes no RDB files: use `quord export --format rdb`")
	}
	ctx, cancel := context.WithCancel(c.srv.stopping)
	defer cancel()
	client := syncClient{c, args}
	if err := client.await(c.srv.syncTurn); err != nil {
		return c.appendError(out, err)
	}
	defer func() { c.srv.syncTurn <- struct{}{} }()

	var file RDB
	var err error
	prepared := make(chan struct{})
	go func() {
		defer close(prepared)
		defer c.srv.cfg.Saver.Yield(ctx)()
		file, err = c.srv.cfg.RDB(ctx, c.srv.ConnectSetup, c.srv.cfg.MaxReplies)
	}()
	if client.await(prepared) != nil { // the next write fails for the same reason
		cancel()
		<-prepared
	}
	if err == nil {
		defer file.Close()
		err = client.sendFile(ctx, file)
		c.giveUp() // the client would take a reply for a part of the file
	}
	if err != nil {
		if c.srv.stopping.Err() != nil {
			err = errors.New("this node is stopping")
		}
		c.srv.cfg.Log.Warn("a client has not got its RDB file", "client", c.addr, "error", err)
		return resp.AppendError(out, "ERR make the RDB file: "+err.Error())
	}
	return resp.AppendOK(out)
}

// syncClient writes to the client of a SYNC, as long as that has the rights to it.
type syncClient struct {
	session *session
	args    [][]byte
}

// await sends line feeds until it receives from a channel.
func (s syncClient) await(ready <-chan struct{}) error {
	for {
		select {
		case <-ready:
			return nil
		case <-time.After(lineFeedEvery):
			if _, err := s.Write([]byte("\n")); err != nil {
				return err
			}
		}
	}
}

func (s syncClient) sendFile(ctx context.Context, file RDB) error {
	header, mark := fmt.Sprint(file.Size()), ""
	if s.session.syncOptions.endMark { // only then does redis-cli cut off the rest of a longer file
		mark = (rand.Text() + rand.Text())[:endMarkSize]
		header = "EOF:" + mark
	}
	_, err := io.WriteString(s, "$"+header+"\r\n")
	if err == nil {
		err = file.Send(ctx, s)
	}
	if err == nil {
		_, err = io.WriteString(s, mark)
	}
	s.session.outbox.close(s.session.srv.replies) // no message may follow either
	return err
}

func (s syncClient) Write(b []byte) (sent int, err error) {
	c := s.session
	if problem := c.rights.check(c.srv.table[command.Resolve(s.args)], s.args); problem != "" {
		return 0, errors.New(problem)
	}
	for sent < len(b) {
		n := min(len(b)-sent, chunk)
		timer := time.AfterFunc(syncTimeout, c.disconnect)
		err = c.write(b[sent : sent+n])
		timer.Stop()
		if err != nil || c.isDraining() {
			return sent, errors.Join(fanout.ErrGone, err)
		}
		sent += n
	}
	return sent, nil
}
