using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Replication.HotKeys.Coalescing;

/// <summary>
/// One read that <see cref="SharedReads"/> sends on behalf of many, and the row that it last returned. The object is
/// reused, so an unchanged row is not transferred again (<see cref="HotKeyReadCommand"/>).
/// </summary>
internal sealed class ReadRound(CoalescedKey key) : IReplyListener
{
    private const int RetainedBytesMax = 16 * 1024;

    private readonly CommandSpec _spec = key.Shard.Commands.Find(HotKeyReadCommand.Name)!;
    private readonly Request _request = new();
    private readonly ByteWriter _reply = new(0);
    private readonly ByteWriter _row = new(0);
    private Version _version;
    private ulong _digest; // 0 for a key that was never written

    public bool IsFree { get; private set; } = true;

    public bool HasReply { get; private set; }

    public ReadOnlySpan<byte> Reply => _reply.Written;

    /// <summary>
    /// Whether the reply may be sent without waiting for the local log to become durable. See
    /// <see cref="IReplyListener.OnReply"/>.
    /// </summary>
    public bool IsReady { get; private set; }

    /// <summary>
    /// The number of reads that had arrived when the round began. The round may answer only those, because it could
    /// miss a write that was acknowledged before a later read arrived.
    /// </summary>
    public long CoveredReads { get; private set; }

    /// <summary>
    /// Whether the round sends a client's command instead of fetching the row, which is too large. Its reads are then
    /// identical commands, and all get the same reply.
    /// </summary>
    public bool RunsCommand { get; private set; }

    /// <summary>
    /// Whether the previous reply confirmed the cached row. Only then is a <see cref="Routing.DirectRead"/> worthwhile,
    /// because it has to be repeated if a write has reached only some of the replicas.
    /// </summary>
    public bool WasUnchanged { get; private set; }

    /// <summary>Starts the round, and returns the request for the caller to route.</summary>
    public Request Begin(Request first, long coveredReads, bool runsCommand)
    {
        (IsFree, CoveredReads, RunsCommand) = (false, coveredReads, runsCommand);
        key.Prepare(_request, first, runsCommand ? first.Spec : _spec, CommandKind.Read, this);
        _request.IsStepOfRead = true;
        _request.Streaming = runsCommand ? first.Streaming : ReplyStreaming.Never;
        if (runsCommand)
            _request.Arguments.CopyFrom(first.Arguments);
        else
            HotKeyReadCommand.Write(_request, key.Name, _digest);
        _request.RouteByKey(runsCommand ? first.KeyIndex : 1, key.Shard.View.Map!);
        return _request;
    }

    public void OnReply(Request request, ReadOnlySpan<byte> reply, bool isReady)
    {
        _reply.Write(reply);
        (HasReply, IsReady) = (true, isReady);
        key.Wake(); // schedules the waiting reads to be answered
    }

    /// <summary>
    /// Gets the row that met the consistency level, and the coordinator's time. Returns false if the row was too large
    /// to send.
    /// </summary>
    public bool TryRow(out RowView row, out long wallMs)
    {
        row = default;
        if (!HotKeyReadCommand.TryRead(Reply, out wallMs, out bool hasChanged, out RowView newRow))
            return false;
        WasUnchanged = !hasChanged;
        if (hasChanged)
        {
            _row.Clear();
            (_version, _digest) = (RowWriter.Copy(_row, newRow), newRow.Digest);
        }
        return RowView.TryDecode(_version, _row.Written, out row);
    }

    public void End()
    {
        _reply.ClearAndTrim(RetainedBytesMax);
        _request.Session = null;
        (IsFree, HasReply) = (true, false);
    }

    public void Forget()
    {
        _row.ClearAndTrim(RetainedBytesMax);
        (_version, _digest) = (Version.None, 0);
        WasUnchanged = false;
    }
}
