package server

import (
	"bytes"
	"strconv"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/allkeys"
)

// Package allkeys executes the commands on all keys. This file has their arguments and replies.

// keysBound is the maximum size of a reply to KEYS in bytes, unless eval.MemoryLimit is set higher.
const keysBound = 64 << 20

// scan implements SCAN.
func (c *session) scan(args [][]byte, out []byte) []byte {
	o, problem := eval.ParseScan(args)
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	// The node may read a failed request after this session has reused its buffer (Backend.Submit).
	o.Match, o.Type = bytes.Clone(o.Match), bytes.Clone(o.Type)
	cursor, keys, err := allkeys.Scan(c.onLoop(), o)
	if err != nil {
		return c.appendError(out, err)
	}
	out = resp.AppendBulk(resp.AppendArray(out, 2), strconv.FormatUint(cursor, 10))
	return append(resp.AppendArray(out, keys.N), keys.Bulks...)
}

// matchingKeys implements KEYS pattern.
func (c *session) matchingKeys(args [][]byte, out []byte) []byte {
	if len(args[1]) > eval.MaxPattern {
		return resp.AppendError(out, eval.PatternTooLong(args[1]))
	}
	keys, err := allkeys.Keys(c.besideLoop(), bytes.Clone(args[1]), max(keysBound, c.srv.params.Load().commandMemory))
	if err != nil {
		return c.appendError(out, err)
	}
	return append(resp.AppendArray(out, keys.N), keys.Bulks...)
}

func (c *session) dbSize(_ [][]byte, out []byte) []byte {
	n, err := allkeys.Size(c.besideLoop(), &c.srv.keys.Recent)
	if err != nil {
		return c.appendError(out, err)
	}
	return resp.AppendInt(out, n)
}

func (c *session) randomKey(_ [][]byte, out []byte) []byte {
	key, err := allkeys.RandomKey(c.onLoop(), &c.srv.keys.Recent)
	switch {
	case err != nil:
		return c.appendError(out, err)
	case key == nil:
		return resp.AppendNull(out)
	}
	return resp.AppendBulk(out, key)
}

func (c *session) flushAll(args [][]byte, out []byte) []byte {
	if !command.ValidFlush(args) {
		return resp.AppendError(out, errSyntax)
	}
	return c.appendOK(out, allkeys.FlushAll(c.besideLoop()))
}

func (c *session) flushDB(args [][]byte, out []byte) []byte {
	if !command.ValidFlush(args) {
		return resp.AppendError(out, errSyntax)
	}
	return c.appendOK(out, allkeys.FlushDatabase(c.besideLoop()))
}

// swapDB implements SWAPDB index1 index2.
func (c *session) swapDB(args [][]byte, out []byte) []byte {
	a, b, problem := command.ParseSwap(args)
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	return c.appendOK(out, allkeys.Swap(c.besideLoop(), a, b))
}
