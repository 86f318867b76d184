package config

import (
	"errors"
	"io/fs"

	"github.com/quorddb/quord/internal/base/textfile"
	"github.com/quorddb/quord/internal/cluster/jointoken"
)

// TokenName is the file in the data directory to which a node writes the first join token of the cluster that it
// creates.
const TokenName = "join-token"

// tokenName is the environment variable that holds a join token itself. There is no such flag, because others on the
// machine could read it.
const tokenName = envPrefix + "TOKEN"

// loadToken sets Token from text, or else from TokenFile.
func (s *Serve) loadToken(text string, read func(string) ([]byte, error)) (err error) {
	source := &Error{Key: tokenName, Source: "environment"}
	switch {
	case text != "":
		s.TokenFile = ""
	case s.TokenFile == "":
		return nil
	default:
		source = &Error{Key: "token-file", Value: s.TokenFile}
		b, err := read(s.TokenFile)
		if errors.Is(err, fs.ErrNotExist) {
			return nil // Start refuses a node that needs the token
		}
		if err != nil {
			source.Want = err.Error()
			return source
		}
		text = string(textfile.Decode(b))
	}
	s.Token, err = jointoken.Parse(text)
	if err != nil {
		source.Want = err.Error()
		return source
	}
	return nil
}
