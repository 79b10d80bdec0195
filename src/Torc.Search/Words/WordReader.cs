using Torc.Base;

namespace Torc.Search.Words;

/// <summary>Cuts a text into words in lower case. Spaces and ASCII punctuation separate, but for <c>_</c> and what follows a backslash.</summary>
internal ref struct WordReader(ReadOnlySpan<byte> text, ByteWriter scratch)
{
    private readonly ReadOnlySpan<byte> _text = text;

    /// <summary>Valid until the next move.</summary>
    public readonly ReadOnlySpan<byte> Word => scratch.Written;

    /// <summary>Where the word begins in the text.</summary>
    public int Start { get; private set; }

    public int End { get; private set; }

    public bool MoveNext()
    {
        int at = End;
        while (at < _text.Length && !IsInWord(at))
            at++;
        Start = at;
        scratch.Clear();
        while (at < _text.Length && IsInWord(at))
        {
            if (_text[at] == '\\')
                at++;
            at += Letters.WriteLower(_text[at..], scratch);
        }
        End = at;
        return End > Start;
    }

    private readonly bool IsInWord(int at) => Letters.IsLetter(_text[at]) || (_text[at] == '\\' && at + 1 < _text.Length);
}
