using Torc.Base;
using Torc.Commands;
using Torc.Commands.Search.Indexes;
using Torc.Node.Cluster.Messages;
using Torc.Search.Indexing;
using Torc.Simulator.Cluster;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects a defect: a replica stores a document, but its index keeps the old entry. To simulate this, the entry is
/// reset to its previous version when the next frame arrives.
/// </summary>
internal sealed class StaleIndexEntries(NodeHost host) : FrameTampering
{
    private readonly List<(IndexPart Part, byte[] Key, DocumentVersion Version)> _before = [];

    protected override void OnReceived(ushort from, in PeerMessage message, ByteWriter to)
    {
        if (to.Length == 0)
        {
            _before.ForEach(static entry => entry.Part.TryUpdateVersion(entry.Key, entry.Version, 0));
            _before.Clear();
        }
        if (message.Kind is PeerMessageKind.Write or PeerMessageKind.Follow && WriteMessage.TryRead(WriteBodyOf(message), out WriteMessage write))
        {
            foreach (ShardIndex index in host.Shards[host.Node.ShardOf(message.Partition)].Shard.Indexes.All)
            {
                if (index.Part.TryFind(write.Key, out DocumentVersion version))
                    _before.Add((index.Part, write.Key.ToArray(), version));
            }
        }
        Write(to, message, message.Body);
    }
}
