using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Storage;

namespace Torc.Node.Replication.Rows;

/// <summary>
/// Answers <see cref="InternalCommands.Count"/> from the local replica alone: the live keys of a partition in the
/// request's database, or, for each database, the live keys and those with a TTL. The argument <c>fields</c> adds a
/// third number, the hashes with field TTLs. Older nodes ignore that argument and send two numbers.
/// </summary>
internal static class PartitionCount
{
    public static void Write(ShardStore store, Request request, ByteWriter reply)
    {
        if (request.Arguments.Count == 1)
        {
            reply.Integer(store.Counts(request.Keyspace, request.Partition).Live);
            return;
        }
        bool countsHashes = request.Arguments[1].Is("FIELDS"u8);
        reply.ArrayHeader((countsHashes ? 3 : 2) * KeyspaceSettings.UserKeyspacesMax);
        for (byte keyspace = 0; keyspace < KeyspaceSettings.UserKeyspacesMax; keyspace++)
        {
            PartitionCounts counts = store.Counts(keyspace, request.Partition);
            reply.Integer(counts.Live);
            reply.Integer(counts.WithDeadline);
            if (countsHashes)
                reply.Integer(counts.WithFieldDeadlines);
        }
    }
}
