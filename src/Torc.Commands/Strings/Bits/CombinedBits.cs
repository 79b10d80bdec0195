using Torc.Node.Clients.Streaming;

namespace Torc.Commands.Strings.Bits;

/// <summary>The result of BITOP on strings that are read in pieces. It keeps about one piece of each source.</summary>
internal sealed class CombinedBits(BitOperator operation, IPieceSource[] sources) : IPieceSource
{
    private readonly ByteWriter[] _unused = Array.ConvertAll(sources, static _ => new ByteWriter(0));

    /// <summary>The number of bytes that have been returned.</summary>
    public long Length { get; private set; }

    public bool IsAtEnd =>
        Array.TrueForAll(sources, static source => source.IsAtEnd)
        && Array.TrueForAll(_unused, static bytes => bytes.Length == 0);

    public PlanStep Read(ByteWriter to) => PlanStep.Run(ReadAndCombine(to));

    public void Restart() => throw new InvariantException("the result of BITOP was read twice");

    private IEnumerable<PlanStep> ReadAndCombine(ByteWriter to)
    {
        for (int index = 0; index < sources.Length; index++)
        {
            while (_unused[index].Length == 0 && !sources[index].IsAtEnd)
                yield return sources[index].Read(_unused[index]);
        }
        // A source may be padded with zeros only after its end.
        int length = _unused.Max(static bytes => bytes.Length);
        for (int index = 0; index < sources.Length; index++)
            length = sources[index].IsAtEnd ? length : Math.Min(length, _unused[index].Length);
        BitOperation.Combine(operation, sources.Length, index => Start(index, length), to.GetSpan(length)[..length]);
        to.Advance(length);
        Length += length;
        foreach (ByteWriter bytes in _unused)
            bytes.DropFirst(Math.Min(length, bytes.Length));
    }

    private ReadOnlySpan<byte> Start(int source, int length) =>
        _unused[source].Written[..Math.Min(length, _unused[source].Length)];
}
