package stream

import (
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
)

// These functions tell the history of changes what the arguments of a command mean.

// Addition describes a valid XADD.
type Addition struct {
	Fields [][]byte
	// Trims is set if it has MAXLEN or MINID. Policy is then that of TrimPolicy.
	Trims  bool
	Policy [][]byte
	// Message has no Producer without IDMP and IDMPAUTO. It lacks its ID.
	Message collection.Message
}

// AdditionOf describes the arguments of an XADD that has succeeded.
func AdditionOf(args [][]byte) Addition {
	o, rest, _ := parseAddition(eval.NewestSyntax, args[2:])
	a := Addition{Fields: rest[1:], Trims: o.byID || o.byLength, Policy: o.policy.words()}
	if o.idempotence.given {
		a.Message = o.idempotence.message(a.Fields)
	}
	return a
}

// TrimPolicy returns the option of an XTRIM that has succeeded for entries to which groups refer. It returns none for the default.
func TrimPolicy(args [][]byte) [][]byte {
	o, _, _ := parseAddition(eval.NewestSyntax, args[2:])
	return o.policy.words()
}

func (p policy) words() [][]byte {
	switch p {
	case deleteRefs:
		return [][]byte{[]byte("DELREF")}
	case onlyIfAcked:
		return [][]byte{[]byte("ACKED")}
	case noPolicy, keepRefs:
	}
	return nil
}

// ReadersOf returns the group, the consumer and the keys of XREADGROUP. There are no keys if the arguments are invalid.
func ReadersOf(args [][]byte) (group, consumer []byte, keys [][]byte) {
	o, problem := parseStreamRead(eval.NewestSyntax, args)
	if problem != "" {
		return nil, nil, nil
	}
	return o.group, o.consumer, o.keys
}
