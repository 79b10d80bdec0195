namespace Torc.Search.Words;

internal enum PatternKind
{
    Prefix,
    Suffix,
    Infix,

    /// <summary>
    /// <c>*</c> matches any number of characters, and <c>?</c> matches one. A backslash escapes them.
    /// </summary>
    Wildcard,

    /// <summary>Matches terms within a Levenshtein distance, counted in characters.</summary>
    Fuzzy,
}

/// <summary>A search pattern, which is evaluated by testing each indexed term against it.</summary>
internal sealed record TermPattern(PatternKind Kind, byte[] Text, int Distance = 0)
{
    /// <summary>The length limit of wildcard and fuzzy patterns, whose matching cost grows with their length.</summary>
    public const int TextBytesMax = 128;

    /// <summary>Returns the cost of testing one term, in query work units of about 10 ns.</summary>
    public int MatchCost(int termBytes) => 2 + (Kind is PatternKind.Wildcard or PatternKind.Fuzzy ? termBytes * (1 + Text.Length / 8) : termBytes / 64);

    public bool Matches(ReadOnlySpan<byte> term) => Kind switch
    {
        PatternKind.Prefix => term.StartsWith(Text),
        PatternKind.Suffix => term.EndsWith(Text),
        PatternKind.Infix => term.IndexOf(Text) >= 0,
        PatternKind.Wildcard => MatchesWildcard(Text, term),
        _ => MatchesFuzzy(term),
    };

    private static bool MatchesWildcard(ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> term)
    {
        int at = 0, patternAt = 0, afterStar = -1, starEnd = 0;
        while (at < term.Length)
        {
            int wanted = patternAt < pattern.Length ? pattern[patternAt] : -1, escape = wanted == '\\' && patternAt + 1 < pattern.Length ? 1 : 0;
            if (wanted == '*')
                (afterStar, starEnd) = (++patternAt, at);
            else if (wanted == '?')
                (patternAt, at) = (patternAt + 1, at + Letters.FirstCharBytes(term[at..]));
            else if (wanted >= 0 && pattern[patternAt + escape] == term[at])
                (patternAt, at) = (patternAt + escape + 1, at + 1);
            else if (afterStar >= 0)
                (patternAt, at) = (afterStar, starEnd += Letters.FirstCharBytes(term[starEnd..]));
            else
                return false;
        }
        return !pattern[patternAt..].ContainsAnyExcept((byte)'*');
    }

    private static int Decode(ReadOnlySpan<byte> text, Span<int> letters)
    {
        int count = 0;
        while (!text.IsEmpty)
        {
            int length = Letters.FirstCharBytes(text), letter = 0;
            foreach (byte part in text[..length])
                letter = (letter << 8) | part;
            letters[count++] = letter;
            text = text[length..];
        }
        return count;
    }

    private bool MatchesFuzzy(ReadOnlySpan<byte> term)
    {
        // One edit changes the length by at most 4 bytes of UTF-8.
        if (term.IsEmpty || Math.Abs(term.Length - Text.Length) > 4 * Distance)
            return false;
        Span<int> wanted = stackalloc int[Text.Length], found = stackalloc int[term.Length];
        wanted = wanted[..Decode(Text, wanted)];
        found = found[..Decode(term, found)];
        if (Math.Abs(wanted.Length - found.Length) > Distance)
            return false;
        Span<int> row = stackalloc int[wanted.Length + 1];
        for (int column = 0; column < row.Length; column++)
            row[column] = column;
        foreach (int letter in found)
        {
            int diagonal = row[0]++, least = row[0];
            for (int column = 1; column < row.Length; column++)
            {
                int cost = Math.Min(Math.Min(row[column], row[column - 1]) + 1, diagonal + (wanted[column - 1] == letter ? 0 : 1));
                (diagonal, row[column], least) = (row[column], cost, Math.Min(least, cost));
            }
            if (least > Distance)
                return false;
        }
        return row[^1] <= Distance;
    }
}
