package eval

// Arguments that several commands have.
var (
	KeyArg        = Argument{Name: "key", Type: "key"}
	KeysArg       = Argument{Name: "key", Type: "key", Multiple: true}
	KeyCountArg   = Argument{Name: "numkeys", Type: "integer"}
	ValueArg      = Argument{Name: "value", Type: "string"}
	PatternArg    = Argument{Name: "pattern", Type: "pattern"}
	SecondsArg    = Argument{Name: "seconds", Type: "integer"}
	MillisArg     = Argument{Name: "milliseconds", Type: "integer"}
	UnixArg       = Argument{Name: "unix-time-seconds", Type: "unix-time"}
	UnixMillisArg = Argument{Name: "unix-time-milliseconds", Type: "unix-time"}
	TTLChangeArg  = Choice("condition", Word("NX"), Word("XX"), Word("GT"), Word("LT"))
	FieldArg      = Argument{Name: "field", Type: "string"}
	CountArg      = Argument{Name: "count", Type: "integer"}
	ElementsArg   = Argument{Name: "element", Type: "string", Multiple: true}
	StartArg      = Argument{Name: "start", Type: "integer"}
	StopArg       = Argument{Name: "stop", Type: "integer"}
	SourceArg     = Argument{Name: "source", Type: "key"}
	TargetArg     = Argument{Name: "destination", Type: "key", KeySpec: 1}
	MemberArg     = Argument{Name: "member", Type: "string"}
	MembersArg    = Argument{Name: "member", Type: "string", Multiple: true}
	OtherKeys     = Argument{Name: "key", Type: "key", Multiple: true, KeySpec: 1}
	ScanArgs      = []Argument{
		KeyArg, {Name: "cursor", Type: "integer"}, Optional(After("MATCH", PatternArg)), Optional(After("COUNT", CountArg)),
	}
)

// Complexities that several commands have.
const (
	Constant   = "O(1)"
	PerElement = "O(N) where N is the number of elements."
	PerKey     = "O(N) where N is the number of keys."
	PerMember  = "O(N) where N is the number of members."
)

// Tips that several commands have.
var (
	TipUnordered = []string{"nondeterministic_output"}
	TipAnyOrder  = []string{"nondeterministic_output_order"}
	TipSum       = []string{"request_policy:multi_shard", "response_policy:agg_sum"}
)

// Lifetime returns the argument for an expiry, with other as an additional alternative.
func Lifetime(other string) Argument {
	return Choice("expiration", After("EX", SecondsArg), After("PX", MillisArg), After("EXAT", UnixArg),
		After("PXAT", UnixMillisArg), Word(other))
}

// Word returns an argument that consists only of the given token.
func Word(token string) Argument {
	return Argument{Name: string(appendLower(nil, token)), Type: "pure-token", Token: token}
}

// After returns the argument with a preceding token.
func After(token string, a Argument) Argument {
	a.Token = token
	return a
}

// Optional returns the argument as an optional one.
func Optional(a Argument) Argument {
	a.Optional = true
	return a
}

// Choice returns an optional argument with several alternatives.
func Choice(name string, of ...Argument) Argument {
	return Argument{Name: name, Type: "oneof", Optional: true, Arguments: of}
}

// HelpFor returns the HELP subcommand of a command.
func HelpFor(since string) *Spec {
	return &Spec{
		Name: "help", Summary: "Lists the subcommands.", Since: since, Complexity: Constant,
		Arity: 2, Flags: Loading | Stale,
	}
}
