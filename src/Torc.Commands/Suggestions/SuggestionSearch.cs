using System.Text;
using Torc.Core.Rows;

namespace Torc.Commands.Suggestions;

/// <summary>
/// Finds the best entries that start with a prefix, or with a prefix that is one edit away. It skips ranges that cannot
/// match, as a trie search would.
/// </summary>
internal static class SuggestionSearch
{
    /// <summary>Limits the work of one search. Each entry that is examined counts as a step.</summary>
    public const int StepsMax = 1_000_000;

    private const int StepsPerSeek = 20;

    /// <summary>
    /// Returns the positions and scores of the best matches, best first, or null if the search exceeds its step limit.
    /// </summary>
    public static List<(int Rank, float Score)>? Best(ElementReader entries, ReadOnlySpan<byte> typed, bool isFuzzy, int countMax)
    {
        byte[] lower = Suggestion.Fold(typed);
        ReadOnlySpan<byte> prefix = FullFolding.Fold(lower);
        ReadOnlySpan<byte> shared = isFuzzy ? default : prefix[..FullFolding.UnambiguousLength(prefix)];
        var best = new PriorityQueue<int, (float Score, int Earlier)>();
        int count = entries.Remaining, steps = 0;
        Suggestion.Seek(ref entries, shared, default);
        for (; steps <= StepsMax && entries.MoveNext(); steps++)
        {
            var entry = new Suggestion(entries.Name);
            if (!entry.Folded.StartsWith(shared))
                break;
            ReadOnlySpan<byte> word = FullFolding.Fold(entry.Folded);
            int edits = Edits(word, prefix, out int mismatchLength), rank = count - entries.Remaining - 1;
            int skipLength = isFuzzy ? mismatchLength : word.CommonPrefixLength(prefix) + 1;
            if (edits <= (isFuzzy ? 1 : 0))
            {
                best.Enqueue(rank, (ScoreOf(entry, lower, edits), -rank));
                if (best.Count > countMax)
                    best.Dequeue();
            }
            else if (skipLength <= word.Length)
            {
                ReadOnlySpan<byte> skipped = entry.Folded[..FullFolding.LengthBeforeFolding(entry.Folded, skipLength)];
                // Skip all entries with this prefix. The byte 0xFF sorts last, and never occurs in UTF-8.
                Suggestion.Seek(ref entries, [.. skipped, byte.MaxValue], default);
                steps += StepsPerSeek;
            }
        }
        return steps > StepsMax ? null : [.. best.UnorderedItems
            .OrderByDescending(static item => item.Priority)
            .Select(static item => (item.Element, item.Priority.Score))];
    }

    /// <summary>
    /// Scores a match as RediSearch does: an exact match ranks first, and edits or extra length lower the score.
    /// </summary>
    private static float ScoreOf(in Suggestion entry, ReadOnlySpan<byte> prefix, int edits)
    {
        float score = entry.Text.SequenceEqual(prefix) ? int.MaxValue : entry.Score;
        score = (float)(score * Math.Exp(-2 * edits));
        return (float)(score / Math.Sqrt(1 + Math.Abs(Encoding.UTF8.GetCharCount(entry.Text) - prefix.Length)));
    }

    /// <summary>
    /// Returns how many characters must be inserted, deleted or replaced for a word to begin with the prefix: 0, 1, or
    /// 2 for more than one.
    /// </summary>
    /// <param name="word">The case-folded entry.</param>
    /// <param name="prefix">The case-folded prefix.</param>
    /// <param name="mismatchLength">
    /// If the result is 2, the number of leading bytes of the word that rule out a match, so that all words beginning
    /// with them can be skipped.
    /// </param>
    private static int Edits(ReadOnlySpan<byte> word, ReadOnlySpan<byte> prefix, out int mismatchLength)
    {
        int same = word.CommonPrefixLength(prefix);
        mismatchLength = 0;
        if (same == prefix.Length)
            return 0;
        while ((prefix[same] & 0xC0) == 0x80)
            same--;
        Rune.DecodeFromUtf8(word[same..], out _, out int wordCharBytes);
        Rune.DecodeFromUtf8(prefix[same..], out _, out int prefixCharBytes);
        foreach ((int inWord, int inPrefix) in (ReadOnlySpan<(int, int)>)[(wordCharBytes, prefixCharBytes), (0, prefixCharBytes), (wordCharBytes, 0)])
        {
            ReadOnlySpan<byte> rest = prefix[(same + inPrefix)..];
            int matched = word[(same + inWord)..].CommonPrefixLength(rest);
            if (matched == rest.Length)
                return 1;
            mismatchLength = Math.Max(mismatchLength, same + inWord + matched + 1);
        }
        return 2;
    }
}
