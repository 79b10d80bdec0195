using Torc.Base;
using Torc.Commands.Migration;
using Torc.Commands.Restore;
using Torc.Commands.Restore.Reading;
using Torc.Protocols.Resp;
using Torc.Services.Migration;

namespace Torc.Cli.Restore;

/// <summary>
/// Uploads a large collection in its paged form: first the nodes of the trees that store its elements, and then a
/// manifest that refers to those trees. No server has to hold the whole collection in memory. The key keeps its old
/// value until the last step, and every step is safe to repeat.
/// </summary>
internal sealed class PagedUpload(Func<CommandBatch, RespValue[]> call, int database, SavedValue value)
{
    internal static readonly string[] Commands = ["torc.restore|nodes", "torc.restore|paged"];

    private const int CommandBytes = 512 << 10, BatchBytes = 4 << 20;

    /// <exception cref="MigrationException">The cluster refuses the value.</exception>
    internal void Run()
    {
        ValueTrees trees = value.PagedContent?.ForUpload() ?? ValueTrees.Of(value.Head.Kind, value.Bytes);
        using IEnumerator<byte[]> nodes = trees.Nodes.GetEnumerator();
        for (bool hasMore = nodes.MoveNext(); hasMore;)
        {
            using var batch = CommandBatch.InDatabase(database);
            while (hasMore && batch.Bytes.Length < BatchBytes)
                hasMore = WriteNodes(batch.BeginCommand(), nodes);
            Call(batch);
        }
        using CommandBatch commit =
            CommandBatch.InDatabase(database).Add("TORC.RESTORE", "PAGED", value.Key, value.Head.Encode(), trees.Manifest());
        while (Call(commit).Integer == 0)
        {
            // The replicas are still checking the tree nodes. Each call blocks for a while, so this loop does not spin.
        }
    }

    /// <summary>Writes one command, beginning with the current node. Returns whether more nodes follow.</summary>
    private bool WriteNodes(ByteWriter to, IEnumerator<byte[]> nodes)
    {
        List<byte[]> taken = [];
        bool hasMore = true;
        for (long bytes = 0; hasMore && bytes < CommandBytes; hasMore = nodes.MoveNext())
        {
            taken.Add(nodes.Current);
            bytes += nodes.Current.Length;
        }
        to.ArrayHeader(3 + taken.Count);
        to.Bulk("TORC.RESTORE"u8);
        to.Bulk("NODES"u8);
        to.Bulk(value.Key);
        taken.ForEach(node => to.Bulk(node));
        return hasMore;
    }

    private RespValue Call(CommandBatch batch)
    {
        RespValue[] replies = call(batch);
        return Array.Find(replies, static reply => reply.IsError) is { } error
            ? throw new MigrationException($"the cluster refuses {KeyText.Of(value.Key, database)}: {error.Text}")
            : replies[^1];
    }
}
