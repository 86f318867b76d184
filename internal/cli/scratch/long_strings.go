package scratch

import (
	"slices"
	"strings"
)

// A command copies its value several times on the way to the store and back. So long strings are written and read in pieces.

// piece is the size of a piece in bytes.
const piece = 1 << 20

// run executes a command, perhaps as several ones.
func (s *Server) run(database int, command []any) (any, error) {
	switch name := command[0]; {
	case len(command) == 2 && is(name, "get"):
		return s.getInPieces(database, command[1])
	case len(command) >= 3 && (is(name, "set") || is(name, "append")) && !slices.ContainsFunc(command[3:], func(w any) bool { return is(w, "get") }):
		switch value := command[2].(type) {
		case string:
			return setInPieces(s, database, command, value)
		case []byte:
			return setInPieces(s, database, command, value)
		}
	}
	return s.runWhole(database, command...)
}

func is(word any, name string) bool { return strings.EqualFold(string(bytesOf(word)), name) }

func (s *Server) runWhole(database int, command ...any) (any, error) {
	args := make([][]byte, len(command))
	for i, word := range command {
		args[i] = bytesOf(word)
	}
	return s.execute(database, args)
}

// setInPieces executes a SET or an APPEND with the first piece of its value, and appends the others.
func setInPieces[T string | []byte](s *Server, database int, command []any, value T) (any, error) {
	if len(value) <= piece {
		return s.runWhole(database, command...)
	}
	reply, err := s.runWhole(database, slices.Concat(command[:2], []any{value[:piece]}, command[3:])...)
	for at := piece; at < len(value) && err == nil && succeeded(reply); at += piece {
		var length any
		length, err = s.runWhole(database, "APPEND", command[1], value[at:min(at+piece, len(value))])
		if reply != "OK" || !succeeded(length) {
			reply = length
		}
	}
	return reply, err
}

func succeeded(reply any) bool {
	_, refused := reply.(error)
	return reply != nil && !refused
}

// getInPieces executes a GET.
func (s *Server) getInPieces(database int, key any) (any, error) {
	reply, err := s.runWhole(database, "GETRANGE", key, 0, piece-1)
	switch text, _ := reply.(string); {
	case err != nil:
		return nil, err
	case text == "": // perhaps there is no such key
		return s.runWhole(database, "GET", key)
	case len(text) < piece:
		return text, nil
	}
	reply, err = s.runWhole(database, "STRLEN", key)
	length, _ := reply.(int64)
	var whole strings.Builder
	whole.Grow(int(length))
	for at := 0; at < int(length) && err == nil && succeeded(reply); at += piece {
		reply, err = s.runWhole(database, "GETRANGE", key, at, at+piece-1)
		text, _ := reply.(string)
		whole.WriteString(text)
	}
	if err != nil || !succeeded(reply) {
		return reply, err
	}
	return whole.String(), nil
}
