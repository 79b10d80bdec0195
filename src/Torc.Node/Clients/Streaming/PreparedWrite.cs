using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.Streaming;

/// <summary>
/// A new value that a <see cref="LongCommand"/> has built, and whose chunks or tree nodes the replicas have already. As
/// a plan, it is the one step that stores the value in a transaction.
/// </summary>
/// <param name="keyAt">The position of the destination among the command's arguments.</param>
/// <param name="value">The value or its manifest.</param>
/// <param name="storedReply">The command's reply if the value is stored.</param>
internal sealed class PreparedWrite(int keyAt, FetchedValue value, byte[] storedReply) : CommandPlan
{
    /// <summary>
    /// The keys from which the value was computed, by their positions among the arguments, and the versions that they
    /// must still have. A missing key has no version.
    /// </summary>
    public IReadOnlyList<(int KeyAt, Version Version)> Sources { get; init; } = [];

    /// <summary>The reply if the destination exists, or null if an existing value is to be replaced.</summary>
    public byte[]? ExistsReply { get; init; }

    public override void Start(PlanContext context) =>
        value.Put(context, context.Arguments[keyAt], context.Call.Keyspace, onlyIfMissing: ExistsReply is not null);

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        context.Reply.Write(ReplyReader.IsError(reply) ? reply : ReplyReader.IsNull(reply) ? ExistsReply : storedReply);
        context.Finish();
    }
}
