package keycopy

import (
	"errors"
	"fmt"
	"strings"
)

// ReplyError is an error with which a server has answered a command.
type ReplyError string

func (e ReplyError) Error() string { return string(e) }

// Code returns the first word, such as "BUSY".
func (e ReplyError) Code() string {
	code, _, _ := strings.Cut(string(e), " ")
	return code
}

// codeOf returns the code of an error reply. It returns "" for other errors, also for one that wraps a reply.
func codeOf(err error) string {
	reply, _ := err.(ReplyError)
	return reply.Code()
}

var errUnexpected = errors.New("unexpected")

func orUnexpected(err error) error {
	if err == nil {
		return errUnexpected
	}
	return err
}

// list returns an array. An error reply becomes the error.
func list(reply any) ([]any, error) {
	switch reply := reply.(type) {
	case []any:
		return reply, nil
	case error:
		return nil, reply
	}
	return nil, fmt.Errorf("%w: a %T instead of an array", errUnexpected, reply)
}

// texts returns an array of strings.
func texts(reply any) ([]string, error) {
	all, err := list(reply)
	if err != nil {
		return nil, err
	}
	out := make([]string, len(all))
	for i := range all {
		s, ok := all[i].(string)
		if !ok {
			return nil, fmt.Errorf("%w: a %T instead of a string", errUnexpected, all[i])
		}
		out[i] = s
	}
	return out, nil
}
