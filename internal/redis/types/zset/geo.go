package zset

import (
	"fmt"
	"math/big"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/geo"
	"github.com/quorddb/quord/internal/redis/resp"
)

const (
	errGeoUnit  = "ERR unsupported unit provided. please use M, KM, FT, MI"
	errGeoPlace = "ERR could not decode requested zset member"
)

// parseLength returns the length of a unit in metres.
func parseLength(b []byte) (metres float64, ok bool) {
	switch {
	case eval.EqualFold(b, "m"):
		return 1, true
	case eval.EqualFold(b, "km"):
		return 1000, true
	case eval.EqualFold(b, "ft"):
		return 0.3048, true
	case eval.EqualFold(b, "mi"):
		return 1609.34, true
	}
	return 0, false
}

// parsePoint parses coordinates. problem is the error text, or empty.
func parsePoint(longitude, latitude []byte) (p geo.Point, problem string) {
	var okX, okY bool
	p.Longitude, okX = eval.ParseScore(longitude)
	p.Latitude, okY = eval.ParseScore(latitude)
	switch {
	case !okX || !okY:
		return p, eval.ErrNotFloat
	case !p.Valid():
		text := fmt.Sprintf("%.6f,%.6f", p.Longitude, p.Latitude)
		return p, "ERR invalid longitude,latitude pair " + strings.ToLower(strings.ReplaceAll(text, "+", ""))
	}
	return p, ""
}

// evalGeoAdd is ZADD with coordinates instead of scores.
func evalGeoAdd(v eval.View, args [][]byte, out []byte) []byte {
	var o scoreOptions
	words := args[2:]
	for ; len(words) > 0; words = words[1:] {
		switch {
		case eval.EqualFold(words[0], "nx"):
			o.nx = true
			continue
		case eval.EqualFold(words[0], "xx"):
			o.xx = true
			continue
		case eval.EqualFold(words[0], "ch"):
			o.ch = true
			continue
		}
		break
	}
	if len(words) == 0 || len(words)%3 != 0 || o.nx && o.xx {
		return resp.AppendError(out, eval.ErrSyntax)
	}
	pairs := make([][]byte, 0, len(words)/3*2)
	for ; len(words) > 0; words = words[3:] {
		p, problem := parsePoint(words[0], words[1])
		if problem != "" {
			return resp.AppendError(out, problem)
		}
		pairs = append(pairs, strconv.AppendUint(nil, geo.Encode(p), 10), words[2])
	}
	return o.add(v, args[1], pairs, out)
}

// placeOf returns the place of a member. Any sorted set can be used as one of places.
func placeOf(z *collection.SortedSet, member []byte) (cell uint64, found bool) {
	score, found := z.Score(member)
	return cellOf(score), found
}

// cellOf returns the cell that a score stands for. Scores that GEOADD has not written stand for any cell.
func cellOf(score float64) uint64 {
	const cells = 1 << 52
	return uint64(int64(min(max(score, 0), cells-1)))
}

func evalGeoPos(v eval.View, args [][]byte, z collection.SortedSet, out []byte) []byte {
	out = resp.AppendArray(out, len(args)-2)
	for _, member := range args[2:] {
		cell, found := placeOf(&z, member)
		if !found {
			out = eval.AppendNone(v, out)
			continue
		}
		out = appendPoint(out, geo.Decode(cell))
	}
	return out
}

func appendPoint(out []byte, p geo.Point) []byte {
	return appendDegrees(appendDegrees(resp.AppendArray(out, 2), p.Longitude), p.Latitude)
}

// appendDegrees appends a number with 17 decimals, as Redis does for coordinates.
func appendDegrees(out []byte, f float64) []byte {
	out = eval.AppendLongDouble(append(out, ','), big.NewFloat(f))
	return append(out, '\r', '\n')
}

func appendDistance(out []byte, distance float64) []byte {
	var space [32]byte
	return resp.AppendBulk(out, strconv.AppendFloat(space[:0], distance, 'f', 4, 64))
}

func evalGeoDist(v eval.View, args [][]byte, out []byte) []byte {
	unit := 1.0
	switch {
	case len(args) > 5:
		return resp.AppendError(out, eval.ErrSyntax)
	case len(args) == 5:
		var ok bool
		unit, ok = parseLength(args[4])
		if !ok {
			return resp.AppendError(out, errGeoUnit)
		}
	}
	z, ok := collection.OpenSortedSet(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	a, foundA := placeOf(&z, args[2])
	b, foundB := placeOf(&z, args[3])
	if !foundA || !foundB {
		return resp.AppendNull(out)
	}
	return appendDistance(out, geo.Distance(geo.Decode(a), geo.Decode(b))/unit)
}

func evalGeoHash(_ eval.View, args [][]byte, z collection.SortedSet, out []byte) []byte {
	out = resp.AppendArray(out, len(args)-2)
	for _, member := range args[2:] {
		if cell, found := placeOf(&z, member); found {
			out = resp.AppendBulk(out, geo.Geohash(cell))
		} else {
			out = resp.AppendNull(out)
		}
	}
	return out
}
