using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Arrays.Grep;

/// <summary>The predicates and options of ARGREP, which may come in any order.</summary>
internal sealed class GrepQuery
{
    /// <summary>Redis's limits.</summary>
    private const int PredicatesMax = 250, RegexBytesMax = 2_048;

    private const int FirstOptionAt = 4;

    /// <summary>A glob is searched for in words of this many bits, one for each of its characters.</summary>
    private const int GlobWordBits = 64;

    private readonly List<Predicate> _predicates = [];
    private bool _needsAll, _ignoresCase;

    /// <summary>The result has no meaning if the budget is exceeded afterward.</summary>
    private delegate bool Predicate(ReadOnlySpan<byte> value, MatchBudget budget);

    public long Limit { get; private set; } = long.MaxValue;

    public RangeShape Shape { get; private set; } = RangeShape.Indexes;

    /// <summary>Writes an error, and returns null, if the arguments are invalid.</summary>
    public static GrepQuery? Parse(CommandBuffer arguments, ByteWriter reply)
    {
        var query = new GrepQuery();
        List<int> predicatesAt = [];
        if (!query.TryReadOptions(arguments, predicatesAt, reply))
            return null;
        int regexes = predicatesAt.Count(at => arguments[at].Is("RE"u8));
        bool isValid = predicatesAt.TrueForAll(at => query.TryAdd(arguments[at], arguments[at + 1], regexes, reply));
        return isValid ? query : null;
    }

    public bool Matches(ReadOnlySpan<byte> value, MatchBudget budget)
    {
        foreach (Predicate predicate in _predicates)
        {
            if (predicate(value, budget) != _needsAll)
                return !_needsAll;
        }
        return _needsAll;
    }

    private static bool TryAddPosition(CommandBuffer arguments, int at, List<int> predicatesAt, ByteWriter reply)
    {
        if (predicatesAt.Count == PredicatesMax)
            reply.Error($"ERR too many predicates, maximum is {PredicatesMax}", isLimit: false);
        else if (arguments[at].Is("RE"u8) && arguments[at + 1].Length > RegexBytesMax)
            reply.Error($"ERR regular expression is too long, maximum is {RegexBytesMax} bytes", isLimit: false);
        else
            predicatesAt.Add(at);
        return predicatesAt is [.., int last] && last == at;
    }

    private bool TryReadOptions(CommandBuffer arguments, List<int> predicatesAt, ByteWriter reply)
    {
        bool isValid = true;
        for (int at = FirstOptionAt; isValid && at < arguments.Count; at++)
        {
            ReadOnlySpan<byte> word = arguments[at];
            bool hasValue = at + 1 < arguments.Count;
            if (hasValue && (word.Is("EXACT"u8) || word.Is("MATCH"u8) || word.Is("GLOB"u8) || word.Is("RE"u8)))
            {
                isValid = TryAddPosition(arguments, at++, predicatesAt, reply);
            }
            else if (hasValue && word.Is("LIMIT"u8))
            {
                isValid = ArrayAccess.TryLimit(arguments[++at], reply, out long limit);
                Limit = limit;
            }
            else
            {
                isValid = TryReadFlag(word) || ArrayAccess.Fail(reply, CommandErrors.Syntax);
            }
        }
        return isValid && (predicatesAt.Count > 0 || ArrayAccess.Fail(reply, CommandErrors.Syntax));
    }

    private bool TryReadFlag(ReadOnlySpan<byte> word)
    {
        if (word.Is("WITHVALUES"u8))
            Shape = RangeShape.Pairs;
        else if (word.Is("NOCASE"u8))
            _ignoresCase = true;
        else if (word.Is("AND"u8) || word.Is("OR"u8))
            _needsAll = word.Is("AND"u8);
        else
            return false;
        return true;
    }

    private bool TryAdd(ReadOnlySpan<byte> kind, ReadOnlySpan<byte> pattern, int regexes, ByteWriter reply)
    {
        if (kind.Is("RE"u8))
        {
            if (ByteRegex.Compile(pattern, _ignoresCase, regexes, reply) is not { } regex)
                return false;
            _predicates.Add(regex.IsMatch);
        }
        else if (kind.Is("GLOB"u8))
        {
            if (!GlobPattern.Check(pattern, reply))
                return false;
            var glob = new GlobPattern(pattern, _ignoresCase);
            long words = 1 + (Math.Min(pattern.Length, GlobPattern.SearchElementsMax) / GlobWordBits);
            // In Redis, not even a star matches an empty value.
            _predicates.Add((value, budget) => budget.TrySpendOnBytes(words * value.Length)
                && (value.IsEmpty ? glob.Length == 0 : glob.Matches(value)));
        }
        else
        {
            var text = new Substring(pattern, _ignoresCase);
            bool isExact = kind.Is("EXACT"u8);
            _predicates.Add((value, budget) => (!isExact || value.Length == text.Length)
                && budget.TrySpendOnBytes(value.Length) && text.OccursIn(value));
        }
        return true;
    }
}
