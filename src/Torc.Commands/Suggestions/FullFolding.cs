using System.Text;

namespace Torc.Commands.Suggestions;

/// <summary>
/// The Unicode case folding that lowercasing does not cover, such as ß to ss. Suggestion dictionaries are stored in the
/// order of their lowercase texts, and that format cannot change, so a search folds the entries that it examines.
/// </summary>
internal static class FullFolding
{
    private static readonly (byte[] Letter, byte[] Folded)[] Letters =
    [
        Pair("ß", "ss"), Pair("ς", "σ"), Pair("İ", "i\u0307"), Pair("\u00B5", "\u03BC"),
        Pair("\uFB00", "ff"), Pair("\uFB01", "fi"), Pair("\uFB02", "fl"),
    ];

    public static ReadOnlySpan<byte> Fold(ReadOnlySpan<byte> lower)
    {
        if (Ascii.IsValid(lower))
            return lower;
        using var folded = new ByteWriter(lower.Length);
        for (int length; !lower.IsEmpty; lower = lower[length..])
            folded.Write(FoldFirst(lower, out length));
        return folded.Written.ToArray();
    }

    /// <summary>
    /// Returns the number of leading bytes of a folded prefix that cannot have come from folding, so that every
    /// matching entry stores them unchanged.
    /// </summary>
    public static int UnambiguousLength(ReadOnlySpan<byte> prefix)
    {
        for (int at = 0; at < prefix.Length; at++)
        {
            foreach ((_, byte[] folded) in Letters)
            {
                if (prefix[at..].StartsWith(folded) || folded.AsSpan().StartsWith(prefix[at..]))
                    return at;
            }
        }
        return prefix.Length;
    }

    /// <summary>
    /// Returns how many bytes of a lowercase text produce the first <paramref name="foldedLength"/> bytes of its folded
    /// form.
    /// </summary>
    public static int LengthBeforeFolding(ReadOnlySpan<byte> lower, int foldedLength)
    {
        int at = 0;
        for (int length; foldedLength > 0; at += length)
            foldedLength -= FoldFirst(lower[at..], out length).Length;
        return at;
    }

    /// <summary>
    /// Folds the start of a text. It consumes a whole character if the first byte could begin a letter that folds, and
    /// otherwise one byte.
    /// </summary>
    private static ReadOnlySpan<byte> FoldFirst(ReadOnlySpan<byte> lower, out int length)
    {
        length = 1;
        foreach ((byte[] letter, byte[] folded) in lower[0] < 0x80 ? [] : Letters)
        {
            length = lower[0] == letter[0] ? letter.Length : length;
            if (lower.StartsWith(letter))
                return folded;
        }
        return lower[..length];
    }

    private static (byte[], byte[]) Pair(string letter, string folded) =>
        (Encoding.UTF8.GetBytes(letter), Encoding.UTF8.GetBytes(folded));
}
