using Torc.Sql.Tables;

namespace Torc.Sql.Functions;

/// <summary>
/// Finds where a match ends and what its groups capture, by PostgreSQL's rules: the whole match is the longest (or
/// shortest) possible, and within it the earlier parts choose their length first. .NET takes the first alternative
/// that succeeds instead, so it can only tell where a match starts.
/// The matcher moves sets of positions through the expression, forward or backward, so it never backtracks.
/// </summary>
internal sealed class PatternMatcher(string text, int groupCount, Budget budget)
{
    private const int PositionsMax = 1_000_000, StepsBetweenChecks = 4_096;

    private readonly Range?[] _groups = new Range?[groupCount + 1];
    private int _steps;

    /// <summary>Returns the match that starts at this position, followed by its groups.</summary>
    public Range?[] Match(PatternNode root, int start)
    {
        int end = PreferredEnd(root, Move(root, [start], text.Length, isForward: true));
        _groups[0] = start..end;
        Capture(root, start, end);
        return _groups;
    }

    /// <summary>Returns, in ascending order, all positions at which a match starts.</summary>
    public List<int> FindStarts(PatternNode root)
    {
        if (text.Length > PositionsMax)
        {
            throw new SqlException(SqlState.LimitExceeded, "this regular expression can search at most "
                + $"{PositionsMax} characters of a text that has characters above U+FFFF");
        }
        List<int> ends =
            [.. Enumerable.Range(0, text.Length).Where(at => !char.IsLowSurrogate(text[at])), text.Length];
        return [.. Move(root, ends, 0, isForward: false).Order()];
    }

    private static int PreferredEnd(PatternNode node, IEnumerable<int> ends) =>
        node.Greed == Greed.Shortest ? ends.Min() : ends.Max();

    /// <summary>Records the groups of a node that is known to match exactly this part of the text.</summary>
    private void Capture(PatternNode node, int start, int end)
    {
        if (!node.HasGroups)
            return;
        PatternNode first = node.Parts[0];
        switch (node)
        {
            case PatternNode.Capture group:
                _groups[group.Number] = start..end;
                Capture(first, start, end);
                break;
            case PatternNode.Choice:
                Capture(node.Parts.First(branch => Matches(branch, start, end)), start, end);
                break;
            case PatternNode.Repeat { Min: > 0 } repeat:
                var earlier = new PatternNode.Repeat(first, repeat.Min - 1, repeat.Max - 1, repeat.Greed);
                Capture(first, SplitPoint(earlier, first, start, end), end);
                break;
            case PatternNode.Repeat repeat:
                CaptureLastIteration(repeat, start, end);
                break;
            default:
                CaptureItems(node.Parts, start, end);
                break;
        }
    }

    /// <summary>
    /// Records the groups in a sequence of items. Adjacent items without groups are matched as one piece, unless some
    /// are greedy and others are not.
    /// </summary>
    private void CaptureItems(PatternNode[] items, int start, int end)
    {
        while (Array.Exists(items, static item => item.HasGroups))
        {
            int plain = 0;
            while (new PatternNode.Sequence(items[..(plain + 1)]) is { HasGroups: false, HasMixedGreed: false })
                plain++;
            start = SplitPoint(
                new PatternNode.Sequence(items[..plain]), new PatternNode.Sequence(items[plain..]), start, end);
            PatternNode item = items[plain];
            items = items[(plain + 1)..];
            int next = SplitPoint(item, new PatternNode.Sequence(items), start, end);
            Capture(item, start, next);
            start = next;
        }
    }

    private void CaptureLastIteration(PatternNode.Repeat repeat, int start, int end)
    {
        PatternNode item = repeat.Parts[0];
        if (start == end && (item.Greed == Greed.Shortest || !Matches(item, start, end)))
            return;
        HashSet<int>? restStarts = null;
        for (int round = 1, next = start; next < end; round++)
        {
            start = next;
            if (restStarts is null || repeat.Max is not null)
            {
                var rest = new PatternNode.Repeat(item, 0, repeat.Max - round, repeat.Greed);
                restStarts = [.. Move(rest, [end], start, isForward: false)];
            }
            next = PreferredEnd(item, Move(item, [start], end, isForward: true)
                .Where(position => position > start && restStarts.Contains(position)));
        }
        Capture(item, start, end);
    }

    private bool Matches(PatternNode node, int start, int end) =>
        Move(node, [start], end, isForward: true).Contains(end);

    private int SplitPoint(PatternNode left, PatternNode right, int start, int end) => PreferredEnd(
        left, Move(left, [start], end, isForward: true).Intersect(Move(right, [end], start, isForward: false)));

    /// <summary>Returns the positions that a match of the node leads to, without passing the limit.</summary>
    private List<int> Move(PatternNode node, List<int> positions, int limit, bool isForward)
    {
        CountStep(); // nested quantifiers can run for hours without reaching an atom
        switch (node)
        {
            case PatternNode.Atom atom:
                return [.. positions.Select(at => Step(atom, at, limit, isForward)).Where(static at => at >= 0)];
            case PatternNode.Choice:
                return [.. node.Parts.SelectMany(branch => Move(branch, positions, limit, isForward)).Distinct()];
            case PatternNode.Repeat repeat:
                return MoveRepeatedly(repeat, positions, limit, isForward);
            default:
                for (int index = 0; index < node.Parts.Length && positions.Count > 0; index++)
                    positions = Move(node.Parts[isForward ? index : ^(index + 1)], positions, limit, isForward);
                return positions;
        }
    }

    private List<int> MoveRepeatedly(PatternNode.Repeat repeat, List<int> positions, int limit, bool isForward)
    {
        for (int round = 0; round < repeat.Min && positions.Count > 0; round++)
            positions = Move(repeat.Parts[0], positions, limit, isForward);
        HashSet<int> reached = [.. positions];
        for (int round = repeat.Min; round != repeat.Max && positions.Count > 0; round++)
        {
            positions = Move(repeat.Parts[0], positions, limit, isForward).FindAll(reached.Add);
            if (reached.Count > PositionsMax)
                throw new SqlException(SqlState.LimitExceeded,
                    $"a quantifier in this regular expression can match at most {PositionsMax} characters");
        }
        return [.. reached];
    }

    /// <summary>Returns the position after matching the atom, or -1 if the atom does not match here.</summary>
    private int Step(PatternNode.Atom atom, int at, int limit, bool isForward)
    {
        CountStep();
        if (atom is PatternNode.Anchor)
            return atom.MatchesAt(text, at) ? at : -1;
        if (isForward ? at >= limit : at <= limit)
            return -1;
        int width = char.IsSurrogate(text[isForward ? at : at - 1]) ? 2 : 1;
        int next = isForward ? at + width : at - width;
        return atom.MatchesAt(text, Math.Min(at, next)) ? next : -1;
    }

    private void CountStep()
    {
        if (++_steps % StepsBetweenChecks == 0)
            budget.CheckTimeout();
    }
}
