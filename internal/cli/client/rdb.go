package client

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
)

// rdbSilence bounds the wait for the next bytes of an RDB file. A server sends line feeds until the file is ready.
const rdbSilence = 5 * time.Minute

// FetchRDB copies the server's keys as an RDB file, as `redis-cli --rdb` does. within bounds the time for the connection, unless it is 0.
func (l Login) FetchRDB(ctx context.Context, within time.Duration, to io.Writer) error {
	connecting, cancel := context.WithTimeout(ctx, cmp.Or(within, ReplyTimeout))
	defer cancel()
	l.Protocol, l.Database = 2, 0
	c, err := l.Connect(connecting)
	if err != nil {
		return fmt.Errorf("connect to %s: %w", l.Addr, err)
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	_, err = c.Exchange([][]any{{"REPLCONF", "rdb-only", 1}}, ReplyTimeout) // if a refusal matters, SYNC is refused too
	if err == nil {
		err = send(c, [][]any{{"SYNC"}})
	}
	if err == nil {
		err = copyRDB(to, patientReader{c})
	}
	if err != nil {
		return fmt.Errorf("get the RDB file of %s: %w", l.Addr, err)
	}
	return nil
}

// copyRDB copies the file in a reply to SYNC.
func copyRDB(to io.Writer, reply io.Reader) error {
	in, header := bufio.NewReader(reply), ""
	for header == "" {
		line, err := in.ReadSlice('\n')
		if err != nil {
			return err
		}
		header = strings.TrimSpace(string(line))
	}
	size, err := strconv.ParseInt(header[1:], 10, 64)
	switch {
	case header[0] == '-':
		return ReplyError(header[1:])
	case header[0] != '$' || err != nil || size <= 0:
		return fmt.Errorf("the reply begins with %.40q instead of a length", header)
	}
	if n, err := io.CopyN(to, in, size); err != nil {
		return fmt.Errorf("the file ends after %d of %d bytes: %w", n, size, err)
	}
	return nil
}

// patientReader gives each read the time rdbSilence.
type patientReader struct{ conn *Connection }

func (r patientReader) Read(b []byte) (int, error) {
	if err := r.conn.SetReadDeadline(time.Now().Add(rdbSilence)); err != nil {
		return 0, err
	}
	return r.conn.Read(b)
}
