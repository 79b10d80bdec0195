using System.Text;
using Torc.Commands.Migration;

namespace Torc.Cli.Migration.Sources;

/// <summary>
/// Finds the end of a snapshot in a replication stream without decoding it. A primary announces either
/// <c>$LENGTH</c>, or <c>$EOF:MARK</c> with a random mark that follows the last byte. It sends nothing after the mark
/// until the replica has acknowledged the snapshot.
/// </summary>
internal sealed class SnapshotBody
{
    private const string MarkPrefix = "$EOF:";

    private readonly SourceInput _input;
    private readonly byte[] _mark = [];
    private byte[] _tail = [];
    private long _bytesLeft = long.MaxValue;

    internal SnapshotBody(SourceInput input, string header)
    {
        _input = input;
        if (header.StartsWith(MarkPrefix, StringComparison.Ordinal))
            _mark = Encoding.Latin1.GetBytes(header[MarkPrefix.Length..]);
        else if (!long.TryParse(header.AsSpan(1), out _bytesLeft) || _bytesLeft < 0)
            throw new IOException("the header of the snapshot has no length");
    }

    /// <summary>The bytes that <see cref="Next"/> returns after the RDB data.</summary>
    internal ReadOnlySpan<byte> EofMark => _mark;

    /// <summary>Waits for more bytes, which are valid until the next call. Returns none at the end.</summary>
    internal ReadOnlySpan<byte> Next()
    {
        if (_bytesLeft == 0)
            return [];
        ReadOnlySpan<byte> piece = _input.TakeAvailable(_bytesLeft);
        _bytesLeft -= piece.Length;
        _tail = [.. Last(_tail, _mark.Length - piece.Length), .. Last(piece, _mark.Length)];
        if (_mark.Length > 0 && EofMark.SequenceEqual(_tail))
            _bytesLeft = 0;
        return piece;
    }

    private static ReadOnlySpan<byte> Last(ReadOnlySpan<byte> bytes, int count) =>
        bytes[^Math.Clamp(count, 0, bytes.Length)..];
}
