using System.Buffers;
using Torc.Commands.Json.Fragments;
using Torc.Search.Json;

namespace Torc.Commands.Json;

/// <summary>
/// Applies INDENT, NEWLINE and SPACE to compact text that arrives in parts, with the same result as
/// <see cref="JsonLayout"/>. A part must not end inside a string, an empty array or an empty object.
/// </summary>
internal sealed class JsonIndenter(byte[] indent, byte[] newLine, byte[] space)
{
    /// <summary>The limit for all three options. Longer ones could turn a single leaf into many megabytes.</summary>
    public const int OptionBytesMax = 32;

    private static readonly SearchValues<byte> Punctuation = SearchValues.Create("\",:[]{}"u8);

    private readonly byte[] _deepestBreak =
        [.. newLine, .. Enumerable.Repeat(indent, JsonLimits.ReadDepthMax).SelectMany(static level => level)];

    private readonly int _indentBytes = indent.Length;
    private int _depth;

    public void Reset() => _depth = 0;

    public void Write(ReadOnlySpan<byte> text, ByteWriter to)
    {
        while (_deepestBreak.Length + space.Length > 0 && text.IndexOfAny(Punctuation) is >= 0 and int at)
        {
            to.Write(text[..at]);
            text = text[at..];
            int length = text switch
            {
                [(byte)'"', ..] => FragmentBuilder.EndOfString(text, 0),
                [(byte)'[', (byte)']', ..] or [(byte)'{', (byte)'}', ..] => 2,
                _ => 1,
            };
            if (length == 1)
                WritePunctuation(text[0], to);
            else
                to.Write(text[..length]);
            text = text[length..];
        }
        to.Write(text);
    }

    private void WritePunctuation(byte mark, ByteWriter to)
    {
        if (mark is (byte)']' or (byte)'}')
            BreakLine(--_depth, to);
        to.WriteByte(mark);
        if (mark is (byte)'[' or (byte)'{')
            BreakLine(++_depth, to);
        else if (mark == ',')
            BreakLine(_depth, to);
        else if (mark == ':')
            to.Write(space);
    }

    private void BreakLine(int depth, ByteWriter to) =>
        to.Write(_deepestBreak.AsSpan(0, _deepestBreak.Length - ((JsonLimits.ReadDepthMax - depth) * _indentBytes)));
}
