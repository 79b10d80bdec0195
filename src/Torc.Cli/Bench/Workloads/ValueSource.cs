using Torc.Base;

namespace Torc.Cli.Bench.Workloads;

/// <summary>
/// Generates varied, hard-to-compress values of a fixed length, by slicing one random text at random offsets.
/// </summary>
internal sealed class ValueSource
{
    private const int OffsetCount = 64 * 1024;
    private readonly byte[] _text;
    private readonly int _length;
    private readonly SeededRandom _random;

    internal ValueSource(int length, SeededRandom random)
    {
        ReadOnlySpan<byte> alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"u8;
        _length = length;
        _random = random;
        _text = new byte[OffsetCount + length];
        random.Fill(_text);
        foreach (ref byte letter in _text.AsSpan())
            letter = alphabet[letter % alphabet.Length];
    }

    internal ReadOnlySpan<byte> Next() => _text.AsSpan(_random.Below(OffsetCount), _length);
}
