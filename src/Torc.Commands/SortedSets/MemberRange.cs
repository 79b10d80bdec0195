using Torc.Commands.Collections;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.SortedSets;

/// <summary>The criterion that selects a range of a sorted set.</summary>
internal enum RangeBy
{
    Index,
    Score,
    Name,
}

/// <summary>
/// A range of a sorted set, as specified by ZRANGE or an older command such as ZRANGEBYSCORE: by rank, by score or
/// lexicographically, in either direction, with an optional limit. The selected members are always contiguous.
/// </summary>
internal ref struct MemberRange
{
    private RangeBy _by;
    private long _start, _stop; // rank bounds
    private double _min, _max;
    private bool _isMinExclusive, _isMaxExclusive;
    private ReadOnlySpan<byte> _first, _last; // lexicographic bounds, each beginning with one of [ ( - +
    private long _offset, _limit;

    public bool IsReversed { readonly get; private set; }

    public bool WithScores { readonly get; private set; }

    /// <summary>Parses two bounds and the options after them. Returns the error, or an empty span on success.</summary>
    /// <param name="arguments">The command's arguments.</param>
    /// <param name="at">The argument position of the first bound.</param>
    /// <param name="by">The kind of range that the command's name implies.</param>
    /// <param name="isReversed">The direction that the command's name implies.</param>
    /// <param name="isZRange">Whether BYSCORE, BYLEX and REV are accepted, as in ZRANGE.</param>
    /// <param name="range">The parsed range.</param>
    public static ReadOnlySpan<byte> TryParse(CommandBuffer arguments, int at, RangeBy by, bool isReversed, bool isZRange, out MemberRange range)
    {
        range = new MemberRange { _by = by, IsReversed = isReversed, _limit = -1 };
        bool hasLimit = false;
        for (int i = at + 2; i < arguments.Count; i++)
        {
            ReadOnlySpan<byte> word = arguments[i];
            if (word.Is("WITHSCORES"u8))
                range.WithScores = true;
            else if (isZRange && word.Is("BYSCORE"u8))
                range._by = RangeBy.Score;
            else if (isZRange && word.Is("BYLEX"u8))
                range._by = RangeBy.Name;
            else if (isZRange && word.Is("REV"u8))
                range.IsReversed = true;
            else if (word.Is("LIMIT"u8) && i + 2 < arguments.Count)
            {
                hasLimit = true;
                if (!ArgumentText.TryInteger(arguments[i + 1], out range._offset) || !ArgumentText.TryInteger(arguments[i + 2], out range._limit))
                    return CommandErrors.NotInteger;
                i += 2;
            }
            else
            {
                return CommandErrors.Syntax;
            }
        }
        if (hasLimit && range._by == RangeBy.Index)
            return isZRange ? "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX"u8 : CommandErrors.Syntax;
        if (range.WithScores && range._by == RangeBy.Name)
            return isZRange ? "ERR syntax error, WITHSCORES not supported in combination with BYLEX"u8 : CommandErrors.Syntax;
        bool isSwapped = range.IsReversed && range._by != RangeBy.Index;
        return range.ParseBounds(arguments[isSwapped ? at + 1 : at], arguments[isSwapped ? at : at + 1]);
    }

    /// <summary>Returns the ascending rank at which the range starts, and its number of members.</summary>
    public readonly (int First, int Count) Locate(ElementReader members)
    {
        if (_by == RangeBy.Index)
            return LocateIndexes(members.Remaining);
        int first = -1, end = 0;
        if (_by == RangeBy.Score && members.IsLarge)
        {
            first = RankOf(members, _min, _isMinExclusive);
            end = Math.Max(first, RankOf(members, _max, !_isMaxExclusive));
            return Limit(first, end);
        }
        if (_by == RangeBy.Name && members.IsLarge && CommonScore(members) is { } score)
        {
            first = RankOf(members, score, _first, includesEqual: _first[0] == '(');
            end = Math.Max(first, RankOf(members, score, _last, includesEqual: _last[0] == '['));
            return Limit(first, end);
        }
        for (; members.MoveNext(); end++)
        {
            if (first < 0 && IsBefore(members))
                continue;
            first = first < 0 ? end : first;
            if (IsAfter(members))
                break;
        }
        return Limit(first, end);
    }

    /// <summary>
    /// Returns the number of members below a score, optionally including those with exactly that score.
    /// </summary>
    private static int RankOf(in ElementReader members, double score, bool includesEqual) =>
        includesEqual && double.IsPositiveInfinity(score) ? members.Remaining : members.RankOf(includesEqual ? Math.BitIncrement(score) : score, default);

    /// <summary>The number of members before a lexicographic bound, optionally including the bound itself.</summary>
    private static int RankOf(in ElementReader members, double score, ReadOnlySpan<byte> bound, bool includesEqual) =>
        bound[0] switch
        {
            (byte)'-' => 0,
            (byte)'+' => members.Remaining,
            _ => includesEqual ? members.RankOf(score, [.. bound[1..], 0]) : members.RankOf(score, bound[1..]),
        };

    /// <summary>Null if the scores differ, in which case the members are not sorted by name.</summary>
    private static double? CommonScore(ElementReader members)
    {
        ElementReader last = members;
        last.Skip(last.Remaining - 1);
        return members.MoveNext() && last.MoveNext() && members.Score == last.Score ? members.Score : null;
    }

    private readonly (int First, int Count) Limit(int first, int end)
    {
        int count = first < 0 ? 0 : end - first;
        if (_offset < 0 || _offset >= count)
            return default;
        int taken = (int)(count - _offset);
        if (_limit >= 0)
            taken = (int)Math.Min(taken, _limit);
        return (IsReversed ? end - (int)_offset - taken : first + (int)_offset, taken);
    }

    private ReadOnlySpan<byte> ParseBounds(ReadOnlySpan<byte> min, ReadOnlySpan<byte> max)
    {
        switch (_by)
        {
            case RangeBy.Index:
                return ArgumentText.TryInteger(min, out _start) && ArgumentText.TryInteger(max, out _stop) ? default : CommandErrors.NotInteger;
            case RangeBy.Score:
                return TryScore(min, out _min, out _isMinExclusive)
                    && TryScore(max, out _max, out _isMaxExclusive)
                    ? default
                    : "ERR min or max is not a float"u8;
            default:
                _first = min;
                _last = max;
                return IsLexBound(min) && IsLexBound(max) ? default : "ERR min or max not valid string range item"u8;
        }
    }

    private static bool TryScore(ReadOnlySpan<byte> text, out double score, out bool isExclusive)
    {
        isExclusive = text.StartsWith("("u8);
        return ArgumentText.TryDouble(isExclusive ? text[1..] : text, out score);
    }

    private static bool IsLexBound(ReadOnlySpan<byte> text) =>
        text.SequenceEqual("-"u8) || text.SequenceEqual("+"u8) || text.StartsWith("["u8) || text.StartsWith("("u8);

    private readonly (int First, int Count) LocateIndexes(int length)
    {
        (int start, int count) = IndexRange.Between(_start, _stop, length);
        return (IsReversed && count > 0 ? length - start - count : start, count);
    }

    private readonly bool IsBefore(in ElementReader member) => _by == RangeBy.Score
        ? member.Score < _min || (_isMinExclusive && member.Score == _min)
        : CompareToBound(member.Name, _first) is var order && (order < 0 || (order == 0 && _first[0] == '('));

    private readonly bool IsAfter(in ElementReader member) => _by == RangeBy.Score
        ? member.Score > _max || (_isMaxExclusive && member.Score == _max)
        : CompareToBound(member.Name, _last) is var order && (order > 0 || (order == 0 && _last[0] == '('));

    /// <summary>Compares a member's name with a lexicographic bound.</summary>
    private static int CompareToBound(ReadOnlySpan<byte> name, ReadOnlySpan<byte> bound) => bound[0] switch
    {
        (byte)'-' => 1,
        (byte)'+' => -1,
        _ => name.SequenceCompareTo(bound[1..]),
    };
}
