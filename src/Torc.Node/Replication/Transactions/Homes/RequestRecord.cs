// An envelope is a message in which a node (the origin) sends transactions to the shard that runs them (the home). Its
// request record makes it commit at most once, and keeps its results in case the home's reply is lost. The record is a
// row of the system keyspace in the home's partition:
//
//   name     request:{tag}:node:shard:number     the tag puts it into the partition
//   value    envelope ID 16 | results            no results: the envelope was canceled
//
// The envelope's ID is a timestamp of its origin. The home's batch writes the record with that version, and the origin
// cancels with a later one. Either write is valid only on a row that is older than the ID. So the replicas let at most
// one of the two commit, and neither after a later envelope has used the record. Nobody has to read the record first.
//
// The value expires, so that replies are not stored for long. Its tombstone keeps the version and is not collected,
// so these rules do not depend on clocks. An origin has a few records in each partition, and reuses them after a
// restart. Once the origin has been removed from the cluster, replicas refuse all writes of its records, which makes
// the rows unnecessary (RecordSweep).

using System.Buffers.Text;
using System.Globalization;
using System.Text;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Transactions.Commits;

namespace Torc.Node.Replication.Transactions.Homes;

/// <param name="Partition">The home's partition.</param>
/// <param name="Name">The row's key.</param>
/// <param name="Id">The envelope that uses the record now.</param>
internal sealed record RequestRecord(ushort Partition, byte[] Name, Version Id)
{
    /// <summary>
    /// The TTL of the results, which is much longer than an origin waits for a home and then tries to recover the
    /// outcome.
    /// </summary>
    public const int LifetimeMs = 60_000;

    private const string Prefix = "request:";

    /// <summary>Finds a hash tag of a partition, by trial.</summary>
    public static int TagOf(ClusterMap map, ushort partition)
    {
        Span<byte> text = stackalloc byte[16];
        for (int tag = 0; ; tag++)
        {
            tag.TryFormat(text, out int length, provider: CultureInfo.InvariantCulture);
            if (map.PartitionOf(Slots.Of(text[..length])) == partition)
                return tag;
        }
    }

    public static byte[] NameOf(int tag, ushort node, int shard, int number) => Encoding.ASCII.GetBytes(
        string.Create(CultureInfo.InvariantCulture, $"{Prefix}{{{tag}}}:{node}:{shard}:{number}"));

    /// <summary>Whether a system row is a request record of a node that has left the cluster for good.</summary>
    public static bool HasRemovedOrigin(ReadOnlySpan<byte> name, ClusterMap map, out ushort origin)
    {
        origin = 0;
        int tagEnd = map.Removed.Count > 0 && name.StartsWith("request:{"u8) ? name.IndexOf("}:"u8) : -1;
        return tagEnd >= 0 && Utf8Parser.TryParse(name[(tagEnd + 2)..], out origin, out _)
            && map.NodeOf(origin) is null && map.IsRemoved(origin);
    }

    /// <summary>Whether a record from a peer's message can be written.</summary>
    public bool IsValid(ClusterMap map) => Id.IsValid && map.PartitionOf(Slots.Of(Name)) == Partition
        && Name.AsSpan().StartsWith(Encoding.ASCII.GetBytes(Prefix));

    /// <summary>The write with which the home commits the envelope.</summary>
    public BatchKey Commit(ReadOnlySpan<byte> results, long wallMs) => Write(Id, results, wallMs);

    /// <summary>The write with which the origin rules out that commit.</summary>
    public BatchKey Cancel(Version later, long wallMs)
    {
        Check.That(later > Id);
        return Write(later, results: default, wallMs);
    }

    /// <summary>Returns false if the value is that of another envelope.</summary>
    public bool TryReadResults(ReadOnlySpan<byte> value, out ReadOnlySpan<byte> results)
    {
        var from = new ByteReader(value);
        Version id = from.ReadVersion();
        results = from.TakeRest();
        return !from.Failed && id == Id;
    }

    private BatchKey Write(Version version, ReadOnlySpan<byte> results, long wallMs)
    {
        using var row = new ByteWriter(results.Length + 64);
        RowWriter.BeginValue(row, version, RowKind.String, wallMs + LifetimeMs);
        row.WriteVersion(Id);
        row.Write(results);
        var entry = new BatchEntry(KeyspaceSettings.SystemId, Name, version, row.Written.ToArray());
        return new BatchKey(Partition, Epoch: 0, ValidBelow: Id, Digest: 0, entry);
    }
}
