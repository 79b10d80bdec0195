namespace Torc.Search.Words;

/// <summary>
/// Computes the phonetic code of an English word, using the main rules of Lawrence Philips's Metaphone (1990). The code
/// consists of the word's consonants, with all spellings of a sound mapped to one symbol.
/// </summary>
internal static class Metaphone
{
    private const int WordBytesMin = 3;
    private const int WordBytesMax = 64;

    /// <summary>Returns null if the word is too short or too long, or has characters other than a to z.</summary>
    public static byte[]? Of(ReadOnlySpan<byte> word)
    {
        if (word.Length is < WordBytesMin or > WordBytesMax || word.ContainsAnyExceptInRange((byte)'a', (byte)'z'))
            return null;
        if (word[..2] is [(byte)'k' or (byte)'g' or (byte)'p', (byte)'n'] or [(byte)'w', (byte)'r'] or [(byte)'p', (byte)'s'])
            word = word[1..];
        var code = new List<byte>();
        for (int at = 0; at < word.Length; at++)
        {
            char before = at > 0 ? (char)word[at - 1] : ' ', next = at + 1 < word.Length ? (char)word[at + 1] : ' ';
            if (word[at] != before && Letter(before, (char)word[at], next) is char symbol)
                code.Add((byte)symbol);
        }
        return code.Count == 0 ? null : [.. code];
    }

    /// <summary>
    /// Returns a letter's sound, or null if it is silent. X stands for "sh", 0 for "th", and 1 for "ks".
    /// </summary>
    private static char? Letter(char before, char letter, char next) => letter switch
    {
        'a' or 'e' or 'i' or 'o' or 'u' or 'y' => before == ' ' ? 'A' : null,
        'b' => before == 'm' && next == ' ' ? null : 'P',
        'c' when next == 'h' => before == 's' ? 'K' : 'X',
        'c' when next is 'e' or 'i' or 'y' => before == 's' ? null : 'S',
        'c' or 'q' => 'K',
        'd' => next == 'g' ? null : 'T',
        'g' when next == 'h' && before != ' ' => null,
        'g' => next is 'e' or 'i' or 'y' ? 'J' : 'K',
        'h' => IsVowel(next) && (before == ' ' || IsVowel(before)) ? 'H' : null,
        'k' => before == 'c' ? null : 'K',
        'p' => next == 'h' ? 'F' : 'P',
        's' => next == 'h' ? 'X' : 'S',
        't' => next == 'h' ? '0' : next == 'c' ? null : 'T',
        'v' => 'F',
        'w' => before == ' ' ? 'W' : null,
        'z' => 'S',
        'x' => '1',
        _ => char.ToUpperInvariant(letter),
    };

    private static bool IsVowel(char letter) => letter is 'a' or 'e' or 'i' or 'o' or 'u' or 'y';
}
