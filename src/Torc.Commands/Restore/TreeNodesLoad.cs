using Torc.Core.Rows.Chunks;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Restore;

/// <summary>
/// <c>TORC.RESTORE NODES key node…</c> uploads part of a large collection, which is stored on disk as trees. The key's
/// replicas store the tree nodes, but nothing reads them until <see cref="PagedLoad"/> assigns the collection to the
/// key. The replicas delete them if the upload stalls for a minute.
/// </summary>
internal sealed class TreeNodesLoad : CommandPlan
{
    private const int KeyAt = 2, NodesAt = 3;

    /// <summary>
    /// The limit on concurrent writes. It is higher than for chunks, because tree nodes are much smaller.
    /// </summary>
    private const int InFlightMax = 64;

    private int _next = NodesAt;

    public override void Start(PlanContext context)
    {
        CommandBuffer arguments = context.Arguments;
        int bytesMax = context.Session.Node.Shards[0].RecordBytesMax - arguments[KeyAt].Length
            - (ChunkedRows.RecordOverheadBytes / 2);
        int[] lengths = [.. Enumerable.Range(NodesAt, arguments.Count - NodesAt).Select(at => arguments[at].Length)];
        if (!PagedLoad.CanPage(context.Session.Node.Shards[0], context.Session.View.Map!))
            context.Reply.Error(PagedLoad.UnsupportedError);
        else if (lengths.Min() == 0)
            context.Reply.Error(RestoreCommands.InvalidValueError);
        else if (lengths.Max() > bytesMax)
            context.Reply.Error($"ERR a page of {lengths.Max()} bytes is too large for this cluster's segment-bytes");
        else
            IssueMore(context);
        if (context.Outstanding == 0)
            context.Finish();
    }

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (!ReplyReader.IsError(reply))
            IssueMore(context);
        if (context.Outstanding > 0 && !ReplyReader.IsError(reply))
            return;
        context.Reply.Write(reply);
        context.Finish();
    }

    private void IssueMore(PlanContext context)
    {
        CommandBuffer arguments = context.Arguments;
        byte keyspace = context.Databases.StorageIdOf(context.Call.Keyspace);
        while (_next < arguments.Count && context.Outstanding < InFlightMax)
        {
            ReadOnlySpan<byte> node = arguments[_next++];
            ChunkCommand.Issue(context, keyspace, arguments[KeyAt], ChunkId.Of(node), node, ChunkFlags.TreeNode);
        }
    }
}
