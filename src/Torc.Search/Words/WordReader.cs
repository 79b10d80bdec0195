using System.Buffers;
using System.Text;
using Torc.Base;

namespace Torc.Search.Words;

/// <summary>
/// Splits a text into lower-case words. Spaces and ASCII punctuation separate words, except for <c>_</c> and a
/// character that follows a backslash.
/// </summary>
/// <param name="splitsIdeographs">
/// For Chinese, which has no spaces: each ideograph is a word, and all Unicode punctuation separates words.
/// </param>
internal ref struct WordReader(ReadOnlySpan<byte> text, ByteWriter scratch, bool splitsIdeographs = false)
{
    private readonly ReadOnlySpan<byte> _text = text;

    /// <summary>The current word, which is valid until the next call to <see cref="MoveNext"/>.</summary>
    public readonly ReadOnlySpan<byte> Word => scratch.Written;

    /// <summary>Where the word begins in the text.</summary>
    public int Start { get; private set; }

    public int End { get; private set; }

    /// <summary>Whether a reader that splits ideographs would cut this word.</summary>
    public static bool WouldSplit(ReadOnlySpan<byte> word)
    {
        for (int at = 0; at < word.Length; at += Letters.FirstCharBytes(word[at..]))
        {
            if (IsWideSeparator(word[at..]) || (IsIdeograph(word[at..]) && Letters.FirstCharBytes(word) < word.Length))
                return true;
        }
        return false;
    }

    public bool MoveNext()
    {
        int at = End;
        while (at < _text.Length && !IsInWord(at))
            at += Letters.FirstCharBytes(_text[at..]);
        Start = at;
        scratch.Clear();
        for (bool isAlone = false; !isAlone && at < _text.Length && IsInWord(at);)
        {
            int letter = _text[at] == '\\' ? at + 1 : at;
            isAlone = splitsIdeographs && IsIdeograph(_text[letter..]);
            if (isAlone && at > Start)
                break;
            at = letter + Letters.WriteLower(_text[letter..], scratch);
        }
        End = at;
        return End > Start;
    }

    private static bool IsIdeograph(ReadOnlySpan<byte> text) =>
        Rune.DecodeFromUtf8(text, out Rune letter, out _) == OperationStatus.Done
        && letter.Value is (>= 0x3400 and <= 0x9FFF) or (>= 0xF900 and <= 0xFAFF) or (>= 0x20000 and <= 0x3FFFF);

    private static bool IsWideSeparator(ReadOnlySpan<byte> text) =>
        text[0] >= 0x80 && Rune.DecodeFromUtf8(text, out Rune letter, out _) == OperationStatus.Done
        && (Rune.IsPunctuation(letter) || Rune.IsWhiteSpace(letter));

    private readonly bool IsInWord(int at) => _text[at] == '\\'
        ? at + 1 < _text.Length && !(splitsIdeographs && IsWideSeparator(_text[(at + 1)..]))
        : Letters.IsLetter(_text[at]) && !(splitsIdeographs && IsWideSeparator(_text[at..]));
}
