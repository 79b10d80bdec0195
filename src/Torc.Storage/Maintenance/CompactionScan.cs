using System.Runtime.InteropServices;
using Torc.Base;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Maintenance;

/// <summary>A record that compaction may have to copy.</summary>
/// <param name="Offset">The record's offset in its segment.</param>
/// <param name="Hash">The hash of the record's key.</param>
internal readonly record struct Survivor(int Offset, byte Keyspace, ushort Partition, ulong Hash);

/// <summary>
/// Scans a chunk of a sealed segment for records that are not known to be dead, which is most of the cost of
/// compaction. The scan runs outside the shard's lock, because a sealed segment does not change and dead records stay
/// dead. Only the records that it finds are looked up and copied under the lock. As an exception, a store without files
/// may concurrently overwrite a record with one that has the same key and the same or a smaller size.
/// </summary>
internal sealed class CompactionScan
{
    private readonly List<Survivor> _survivors = [];

    public ReadOnlySpan<Survivor> Survivors => CollectionsMarshal.AsSpan(_survivors);

    /// <summary>The total size of the complete records at the start of the chunk.</summary>
    public int Bytes { get; private set; }

    /// <summary>Whether the scan stopped at an invalid record.</summary>
    public bool IsDamaged { get; private set; }

    /// <param name="source">A sealed segment.</param>
    /// <param name="position">The chunk's offset in the segment.</param>
    /// <param name="chunk">The bytes to scan. The last record may be incomplete.</param>
    /// <param name="verifyLogId">
    /// The log's ID if the chunk was read from disk and its checksums must be verified, and otherwise null.
    /// </param>
    public void Run(Segment source, int position, ReadOnlySpan<byte> chunk, ulong? verifyLogId)
    {
        _survivors.Clear();
        Bytes = 0;
        IsDamaged = false;
        while (Bytes < chunk.Length)
        {
            ReadOnlySpan<byte> rest = chunk[Bytes..];
            int offset = position + Bytes;
            if (!RecordCodec.TryReadHeader(rest, source.End - offset, out RecordHeader header))
            {
                bool isCutOff = rest.Length < RecordCodec.HeaderBytes && offset + rest.Length < source.End && Bytes > 0;
                IsDamaged = !isCutOff;
                return;
            }
            if (header.Size > rest.Length)
                return;
            if (verifyLogId is { } log && !RecordCodec.IsIntact(rest[..header.Size], RecordCodec.ChecksumSeed(log, source.Sequence, offset)))
            {
                IsDamaged = true;
                return;
            }
            // The kinds up to Drop are Put, Forget (removes a key) and Drop (removes a partition).
            if (header.Kind <= RecordKind.Drop && (header.Kind != RecordKind.Put || !source.IsKnownDead(offset)))
                _survivors.Add(new Survivor(offset, header.Keyspace, header.Partition, StableHash.Hash64(RecordCodec.Key(rest))));
            CpuCache.PrefetchAhead(rest, header.Size);
            // Without a file, an in-place overwrite may have left unused space after the record.
            Bytes += source.File == null ? RecordCodec.SizeWithSlack(rest) : header.Size;
        }
    }
}
