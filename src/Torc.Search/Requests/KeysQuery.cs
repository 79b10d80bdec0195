using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Indexing;
using Torc.Search.Queries;
using Torc.Search.Running;

namespace Torc.Search.Requests;

/// <summary>
/// Lists the keys and versions of a query's matches. Replicas compare digests (hashes) of their matches, and if the
/// digests disagree, this query finds the keys that differ.
/// </summary>
public sealed class KeysQuery(Query query) : IndexQuery(query)
{
    private const int BytesPerKey = 56;

    internal override bool AppliesKnn => false;

    public override Partial NewPartial() => new KeysPartial();

    public override Partial? Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        var decoded = new KeysPartial();
        while (reader.Remaining > 0 && !reader.Failed)
            decoded.Keys.Add((reader.ReadBlob().ToArray(), new DocumentVersion(reader.ReadUInt64(), reader.ReadUInt64())));
        return reader.IsFullyRead ? decoded : null;
    }

    protected internal override Collector NewCollector() => new Lister();

    private sealed class Lister : Collector
    {
        private readonly KeysPartial _partial = new();

        public override Partial Result => _partial;

        public override int Collect(ReadOnlySpan<int> ids, Matches matches)
        {
            foreach (int id in ids)
            {
                matches.ChargeMemory(BytesPerKey + matches.Key(id).Length);
                _partial.Keys.Add((matches.Key(id).ToArray(), matches.Version(id)));
            }
            // Copying a key costs about 8 units of the query's CPU budget.
            matches.ChargeWork(ids.Length * 8);
            return ids.Length;
        }
    }
}

public sealed class KeysPartial : Partial
{
    public List<(byte[] Key, DocumentVersion Version)> Keys { get; } = [];

    public override void Encode(ByteWriter to)
    {
        foreach ((byte[] key, DocumentVersion version) in Keys)
        {
            to.WriteBlob(key);
            to.WriteUInt64(version.High);
            to.WriteUInt64(version.Low);
        }
    }

    public override void Merge(Partial other) => Keys.AddRange(((KeysPartial)other).Keys);

    public override void WriteReply(ByteWriter to, RespProtocol protocol)
    {
        to.ArrayHeader(Keys.Count);
        foreach ((byte[] key, _) in Keys)
            to.Bulk(key);
    }
}
