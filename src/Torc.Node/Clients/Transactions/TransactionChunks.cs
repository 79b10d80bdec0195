using Torc.Core.Cells.Chunks;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions;

namespace Torc.Node.Clients.Transactions;

/// <summary>
/// Sends the chunks of a transaction's large values to the replicas, so that the commit only has to write chunk
/// manifests.
/// </summary>
/// <remarks>
/// A value that the transaction created is split here. For a manifest that RENAME, COPY or MOVE has read, the chunks
/// come from the command's first key. If the transaction runs again, only the chunks that changed are sent.
/// </remarks>
internal sealed class TransactionChunks(PlanContext context)
{
    /// <summary>Without bytes it has to be fetched first.</summary>
    private readonly record struct Part(TransactionRow Row, ChunkId Id, ReadOnlyMemory<byte> Bytes);

    private readonly HashSet<(TransactionRow, ChunkId)> _known = [];
    private readonly Queue<Part> _waiting = [];
    private readonly Dictionary<int, Part> _asked = [];
    private readonly int _inFlightMax = ChunkCommand.InFlightMaxFor(context.Session, stores: true);

    public int Waiting => _waiting.Count;

    public bool IsInFlight => _asked.Count > 0;

    /// <summary>Without its mark. Null: all went well so far.</summary>
    public byte[]? Error { get; private set; }

    /// <summary>Notes the parts that a row needs. The row is a stub afterwards.</summary>
    public void Add(TransactionRow row, Shard limits)
    {
        if (row.Manifest is { } moved)
        {
            foreach (ChunkId part in moved.All)
                Add(new Part(row, part, default));
            return;
        }
        List<ChunkId> parts = [];
        for (ReadOnlyMemory<byte> rest = row.Content.ToArray(); !rest.IsEmpty; rest = rest[parts[^1].Length..])
        {
            parts.Add(ChunkId.Of(limits.Chunks.Splitter.First(rest.Span)));
            Add(new Part(row, parts[^1], rest[..parts[^1].Length]));
        }
        row.StoreIn(parts);
    }

    public void Advance()
    {
        while (Error is null && _asked.Count < _inFlightMax && _waiting.TryDequeue(out Part part))
            Ask(part);
    }

    public void OnReply(int number, ReadOnlySpan<byte> reply)
    {
        if (!_asked.Remove(number, out Part part))
            return; // of a key that was let go
        if (ReplyReader.IsError(reply))
            Error ??= ReplyReader.ErrorText(reply).ToArray();
        else if (part.Bytes.IsEmpty)
            Ask(part with { Bytes = ReplyReader.BulkOf(reply).ToArray() });
        Advance();
    }

    private void Add(Part part)
    {
        if (_known.Add((part.Row, part.Id)))
            _waiting.Enqueue(part);
    }

    private void Ask(Part part)
    {
        int number = part.Bytes.IsEmpty
            ? ChunkCommand.Issue(context, context.Databases.PlaceOf(context.Call.Keyspace), context.Arguments[1], part.Id)
            : ChunkCommand.Issue(context, part.Row.Place, part.Row.Key, part.Id, part.Bytes.Span);
        _asked.Add(number, part);
    }
}
