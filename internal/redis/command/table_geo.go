package command

const perPlace = "O(N+log(M)) where N is the number of places in and near the area, and M that of all places."

var (
	longitudeArg  = Argument{Name: "longitude", Type: "double"}
	latitudeArg   = Argument{Name: "latitude", Type: "double"}
	radiusArg     = Argument{Name: "radius", Type: "double"}
	lengthUnitArg = Argument{
		Name: "unit", Type: "oneof", Arguments: []Argument{word("M"), word("KM"), word("FT"), word("MI")},
	}
	geoCountArg = Argument{
		Name: "count-block", Type: "block", Optional: true,
		Arguments: []Argument{after("COUNT", countArg), optional(word("ANY"))},
	}
	geoOrderArg = choice("order", word("ASC"), word("DESC"))
	geoWithArgs = []Argument{optional(word("WITHCOORD")), optional(word("WITHDIST")), optional(word("WITHHASH"))}
	geoFromArg  = Argument{
		Name: "from", Type: "oneof", Arguments: []Argument{
			after("FROMMEMBER", memberArg),
			{Name: "fromlonlat", Type: "block", Token: "FROMLONLAT", Arguments: []Argument{longitudeArg, latitudeArg}},
		},
	}
	geoByArg = Argument{
		Name: "by", Type: "oneof", Arguments: []Argument{
			{Name: "circle", Type: "block", Arguments: []Argument{after("BYRADIUS", radiusArg), lengthUnitArg}},
			{Name: "box", Type: "block", Arguments: []Argument{
				after("BYBOX", Argument{Name: "width", Type: "double"}), {Name: "height", Type: "double"}, lengthUnitArg,
			}},
		},
	}
	geoStoreArg = choice("store", after("STORE", Argument{Name: "storekey", Type: "key", KeySpec: 1}),
		after("STOREDIST", Argument{Name: "storedistkey", Type: "key", KeySpec: 2}))
)

// radiusSearch returns the entry of a variant of GEORADIUS, which GEOSEARCH replaces. stores is false for the commands that only read.
func radiusSearch(name, summary, since string, stores bool, arity int, eval Eval, from ...Argument) Spec {
	arguments := append(append([]Argument{keyArg}, from...), radiusArg, lengthUnitArg)
	arguments = append(append(arguments, geoWithArgs...), geoCountArg, geoOrderArg)
	s := Spec{
		Name: name, Summary: summary, Since: since, Complexity: perPlace,
		ReplacedBy: "`GEOSEARCH` and `GEOSEARCHSTORE`", DeprecatedSince: "6.2.0",
		Arity: arity, Flags: ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access", Arguments: arguments, Scope: OneRecord, Eval: eval,
	}
	if stores {
		s.Flags, s.Scope = Write|DenyOOM|MovableKeys, SeveralRecords
		s.Target, s.OtherKeyFlags = &Target{Keywords: []string{"store", "storedist"}, From: -arity}, "OW update"
		s.Arguments = append(s.Arguments, geoStoreArg)
	}
	return s
}

var geoCommands = []Spec{
	{
		Name: "geoadd", Summary: "Adds places to a sorted set, or moves them.", Since: "3.2.0", Complexity: "O(log(N)) for each place, where N is the number of places.",
		Arity: -5, Flags: Write | DenyOOM, First: 1, Last: 1, Step: 1, KeyFlags: "RW update",
		Arguments: []Argument{
			keyArg, choice("condition", word("NX"), word("XX")),
			{Name: "change", Type: "pure-token", Token: "CH", Optional: true},
			{Name: "data", Type: "block", Multiple: true, Arguments: []Argument{longitudeArg, latitudeArg, memberArg}},
		},
		Scope: OneRecord, Eval: evalGeoAdd,
	},
	{
		Name: "geopos", Summary: "Returns the coordinates of places.", Since: "3.2.0", Complexity: perElement,
		Arity: -2, Flags: ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyArg, {Name: "member", Type: "string", Optional: true, Multiple: true}}, Scope: OneRecord, Eval: evalGeoPos,
	},
	{
		Name: "geodist", Summary: "Returns the distance between two places.", Since: "3.2.0", Complexity: constant,
		Arity: -4, Flags: ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyArg, {Name: "member1", Type: "string"}, {Name: "member2", Type: "string"}, optional(lengthUnitArg)},
		Scope:     OneRecord, Eval: evalGeoDist,
	},
	{
		Name: "geohash", Summary: "Returns the geohashes of places.", Since: "3.2.0", Complexity: perElement,
		Arity: -2, Flags: ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyArg, {Name: "member", Type: "string", Optional: true, Multiple: true}}, Scope: OneRecord, Eval: evalGeoHash,
	},
	{
		Name: "geosearch", Summary: "Returns the places in a circle or a box.", Since: "6.2.0", Complexity: perPlace,
		Arity: -7, Flags: ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: append([]Argument{keyArg, geoFromArg, geoByArg, geoOrderArg, geoCountArg}, geoWithArgs...), Scope: OneRecord, Eval: evalGeoSearch,
	},
	{
		Name: "geosearchstore", Summary: "Stores the places in a circle or a box.", Since: "6.2.0", Complexity: perPlace,
		Arity: -8, Flags: Write | DenyOOM, First: 1, Last: 2, Step: 1, KeyFlags: "OW update", OtherKeyFlags: "RO access",
		Arguments: []Argument{
			{Name: "destination", Type: "key"},
			{Name: "source", Type: "key", KeySpec: 1},
			geoFromArg, geoByArg, geoOrderArg, geoCountArg, optional(word("STOREDIST")),
		},
		Scope: SeveralRecords, Eval: evalGeoSearchStore,
	},
	radiusSearch("georadius", "Returns or stores the places in a circle.", "3.2.0", true, -6, evalGeoRadius, longitudeArg, latitudeArg),
	radiusSearch("georadius_ro", "Returns the places in a circle.", "3.2.10", false, -6, evalGeoRadiusRO, longitudeArg, latitudeArg),
	radiusSearch("georadiusbymember", "Returns or stores the places in a circle around a place.", "3.2.0", true, -5, evalGeoRadiusByMember, memberArg),
	radiusSearch("georadiusbymember_ro", "Returns the places in a circle around a place.", "3.2.10", false, -5, evalGeoRadiusByMemberRO, memberArg),
}
