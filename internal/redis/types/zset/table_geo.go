package zset

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
)

const perPlace = "O(N+log(M)) where N is the number of places in and near the area, and M that of all places."

var (
	longitudeArg  = eval.Argument{Name: "longitude", Type: "double"}
	latitudeArg   = eval.Argument{Name: "latitude", Type: "double"}
	radiusArg     = eval.Argument{Name: "radius", Type: "double"}
	lengthUnitArg = eval.Argument{
		Name: "unit", Type: "oneof", Arguments: []eval.Argument{eval.Word("M"), eval.Word("KM"), eval.Word("FT"), eval.Word("MI")},
	}
	geoCountArg = eval.Argument{
		Name: "count-block", Type: "block", Optional: true,
		Arguments: []eval.Argument{eval.After("COUNT", eval.CountArg), eval.Optional(eval.Word("ANY"))},
	}
	geoOrderArg = eval.Choice("order", eval.Word("ASC"), eval.Word("DESC"))
	geoWithArgs = []eval.Argument{eval.Optional(eval.Word("WITHCOORD")), eval.Optional(eval.Word("WITHDIST")), eval.Optional(eval.Word("WITHHASH"))}
	geoFromArg  = eval.Argument{
		Name: "from", Type: "oneof", Optional: true, Arguments: []eval.Argument{
			eval.After("FROMMEMBER", eval.MemberArg),
			{Name: "fromlonlat", Type: "block", Token: "FROMLONLAT", Arguments: []eval.Argument{longitudeArg, latitudeArg}},
		},
	}
	geoByArg = eval.Argument{
		Name: "by", Type: "oneof", Arguments: []eval.Argument{
			{Name: "circle", Type: "block", Arguments: []eval.Argument{eval.After("BYRADIUS", radiusArg), lengthUnitArg}},
			{Name: "box", Type: "block", Arguments: []eval.Argument{
				eval.After("BYBOX", eval.Argument{Name: "width", Type: "double"}), {Name: "height", Type: "double"}, lengthUnitArg,
			}},
			{Name: "polygon", Type: "block", Arguments: []eval.Argument{
				eval.After("BYPOLYGON", eval.Argument{Name: "num-vertices", Type: "integer"}),
				{Name: "vertices", Type: "block", Multiple: true, Arguments: []eval.Argument{longitudeArg, latitudeArg}},
			}},
		},
	}
	geoStoreArg = eval.Choice("store", eval.After("STORE", eval.Argument{Name: "storekey", Type: "key", KeySpec: 1}),
		eval.After("STOREDIST", eval.Argument{Name: "storedistkey", Type: "key", KeySpec: 2}))
)

// radiusSearch returns the entry of a variant of GEORADIUS, which GEOSEARCH replaces. stores is false for the commands that only read.
func radiusSearch(name, summary, since string, stores bool, arity int, evaluate eval.Func, from ...eval.Argument) eval.Spec {
	arguments := append(append([]eval.Argument{eval.KeyArg}, from...), radiusArg, lengthUnitArg)
	arguments = append(append(arguments, geoWithArgs...), geoCountArg, geoOrderArg)
	s := eval.Spec{
		Name: name, Summary: summary, Since: since, Complexity: perPlace,
		ReplacedBy: "`GEOSEARCH` and `GEOSEARCHSTORE`", DeprecatedSince: "6.2.0",
		Arity: arity, Flags: eval.ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access", Arguments: arguments, Scope: eval.OneRecord, Eval: evaluate,
	}
	if stores {
		s.Flags, s.Scope = eval.Write|eval.DenyOOM|eval.MovableKeys, eval.SeveralRecords
		s.Target, s.OtherKeyFlags = &eval.Target{Keywords: []string{"store", "storedist"}, From: -arity}, "OW update"
		s.Arguments = append(s.Arguments, geoStoreArg)
	}
	return s
}

var geoCommands = []eval.Spec{
	{
		Name: "geoadd", Summary: "Adds places to a sorted set, or moves them.", Since: "3.2.0", Complexity: "O(log(N)) for each place, where N is the number of places.",
		Arity: -5, Flags: eval.Write | eval.DenyOOM, First: 1, Last: 1, Step: 1, KeyFlags: "RW update",
		Arguments: []eval.Argument{
			eval.KeyArg, eval.Choice("condition", eval.Word("NX"), eval.Word("XX")),
			{Name: "change", Type: "pure-token", Token: "CH", Optional: true},
			{Name: "data", Type: "block", Multiple: true, Arguments: []eval.Argument{longitudeArg, latitudeArg, eval.MemberArg}},
		},
		Scope: eval.OneRecord, Eval: evalGeoAdd,
	},
	{
		Name: "geopos", Summary: "Returns the coordinates of places.", Since: "3.2.0", Complexity: eval.PerElement,
		Arity: -2, Flags: eval.ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyArg, {Name: "member", Type: "string", Optional: true, Multiple: true}}, Scope: eval.OneRecord, Eval: onSortedSet(evalGeoPos),
	},
	{
		Name: "geodist", Summary: "Returns the distance between two places.", Since: "3.2.0", Complexity: eval.Constant,
		Arity: -4, Flags: eval.ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyArg, {Name: "member1", Type: "string"}, {Name: "member2", Type: "string"}, eval.Optional(lengthUnitArg)},
		Scope:     eval.OneRecord, Eval: evalGeoDist,
	},
	{
		Name: "geohash", Summary: "Returns the geohashes of places.", Since: "3.2.0", Complexity: eval.PerElement,
		Arity: -2, Flags: eval.ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyArg, {Name: "member", Type: "string", Optional: true, Multiple: true}}, Scope: eval.OneRecord, Eval: onSortedSet(evalGeoHash),
	},
	{
		Name: "geosearch", Summary: "Returns the places in a circle, a box or a polygon.", Since: "6.2.0", Complexity: perPlace,
		Arity: -7, Flags: eval.ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: append([]eval.Argument{eval.KeyArg, geoFromArg, geoByArg, geoOrderArg, geoCountArg}, geoWithArgs...), Scope: eval.OneRecord, Eval: evalGeoSearch,
		OptionFormat: eval.OptionOf(format.SortedSets3, searchesPolygon(2)),
	},
	{
		Name: "geosearchstore", Summary: "Stores the places in a circle, a box or a polygon.", Since: "6.2.0", Complexity: perPlace,
		Arity: -8, Flags: eval.Write | eval.DenyOOM, First: 1, Last: 2, Step: 1, KeyFlags: "OW update", OtherKeyFlags: "RO access",
		Arguments: []eval.Argument{
			{Name: "destination", Type: "key"},
			{Name: "source", Type: "key", KeySpec: 1},
			geoFromArg, geoByArg, geoOrderArg, geoCountArg, eval.Optional(eval.Word("STOREDIST")),
		},
		Scope: eval.SeveralRecords, Eval: evalGeoSearchStore, OptionFormat: eval.OptionOf(format.SortedSets3, searchesPolygon(3)),
	},
	radiusSearch("georadius", "Returns or stores the places in a circle.", "3.2.0", true, -6, eval.With(searchRadius, radiusCommand{form: geoRadiusForm}), longitudeArg, latitudeArg),
	radiusSearch("georadius_ro", "Returns the places in a circle.", "3.2.10", false, -6, eval.With(searchRadius, radiusCommand{form: geoReadForm}), longitudeArg, latitudeArg),
	radiusSearch("georadiusbymember", "Returns or stores the places in a circle around a place.", "3.2.0", true, -5, eval.With(searchRadius, radiusCommand{form: geoRadiusForm, byMember: true}), eval.MemberArg),
	radiusSearch("georadiusbymember_ro", "Returns the places in a circle around a place.", "3.2.10", false, -5, eval.With(searchRadius, radiusCommand{form: geoReadForm, byMember: true}), eval.MemberArg),
}
