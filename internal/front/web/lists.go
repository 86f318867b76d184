package web

import (
	"strings"

	"github.com/quorddb/quord/internal/redis/resp"
)

// keyspace is a part of admin.Keyspace or admin.Family.
type keyspace struct {
	Prefix  string `json:"prefix"`
	DB      int64  `json:"db"`
	Promise string `json:"promise"`
}

func readKeyspaces(q *query) (any, error) {
	reply, err := q.do("QUORD.KEYSPACE", "LIST")
	if err != nil {
		return nil, err
	}
	list := []keyspace{}
	for _, k := range field(reply, "keyspaces").Elems {
		database, _ := field(k, "db").Int()
		list = append(list, keyspace{display(string(field(k, "prefix").Text), maxText), database, string(field(k, "promise").Text)})
	}
	for _, f := range field(reply, "families").Elems {
		list = append(list, keyspace{display(string(field(f, "prefix").Text), maxText), -1, string(field(f, "promise").Text)})
	}
	return list, nil
}

func field(object resp.Value, name string) resp.Value {
	v, _ := object.Lookup(name)
	return v
}

// slowCommand is an entry of SLOWLOG.
type slowCommand struct {
	Time    int64  `json:"time_s"`
	Micros  int64  `json:"took_us"`
	Command string `json:"command"`
	Client  string `json:"client"`
}

func readSlowlog(q *query) (any, error) {
	reply, err := q.do("SLOWLOG", "GET", "20")
	if err != nil {
		return nil, err
	}
	list := []slowCommand{}
	for _, entry := range reply.Elems {
		at, _ := entry.Elems[1].Int()
		took, _ := entry.Elems[2].Int()
		list = append(list, slowCommand{at, took, strings.Join(textsOf(entry.Elems[3]), " "), string(entry.Elems[4].Text)})
	}
	return list, nil
}
