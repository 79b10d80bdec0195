using Torc.Core.Maps;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Sessions;

namespace Torc.Node.Clients.ScatterGather;

/// <summary>
/// What WAIT asks of one replica: the digest of some rows, or to pull those rows from another replica. It needs
/// <see cref="ClusterLevel.ReplicaChecks"/>.
/// </summary>
/// <remarks>
/// The partition is that of the <see cref="TaskRequest"/>, which carries the rest:
/// <code>
/// flags u8 (1 one key, 2 pull, 4 sync) | keyspace u8 | key hash u64 | source u16
/// </code>
/// The reply is an error, or an array of two numbers: 1 if the rows are as durable as requested, and their digest, or 0
/// if it is unknown.
/// </remarks>
/// <param name="Range">The rows.</param>
/// <param name="Source">The replica to pull from, or null to compute the digest.</param>
/// <param name="NeedsSync">Whether the replica must sync its log before it replies.</param>
internal readonly record struct ReplicaCheck(RowRange Range, ushort? Source, bool NeedsSync)
{
    /// <summary>A check that takes longer is repeated. A repeated pull skips the rows that have arrived.</summary>
    private const int TimeoutMs = 10_000;

    private const int OneKeyFlag = 1, PullFlag = 2, SyncFlag = 4;

    /// <summary>Sends the check to a replica, and returns the request's part number.</summary>
    public int Issue(PlanContext context, ushort replica)
    {
        using var bytes = new ByteWriter();
        int flags = (Range.Keyspace is null ? 0 : OneKeyFlag) | (Source is null ? 0 : PullFlag);
        bytes.WriteByte((byte)(flags | (NeedsSync ? SyncFlag : 0)));
        bytes.WriteByte(Range.Keyspace ?? 0);
        bytes.WriteUInt64(Range.KeyHash);
        bytes.WriteUInt16(Source ?? 0);
        return TaskCommand.Issue(context, new TaskRequest(TaskPurpose.CheckReplica, replica, [Range.Partition])
        {
            MsLeft = TimeoutMs,
            Keys = bytes.Written.ToArray(),
        });
    }

    public static bool TryRead(in TaskRequest task, out ReplicaCheck check)
    {
        var from = new ByteReader(task.Keys.Span);
        byte flags = from.ReadByte(), keyspace = from.ReadByte();
        var range = new RowRange(
            task.Partitions.FirstOrDefault(), (flags & OneKeyFlag) == 0 ? null : keyspace, from.ReadUInt64());
        ushort source = from.ReadUInt16();
        check = new ReplicaCheck(range, (flags & PullFlag) == 0 ? null : source, (flags & SyncFlag) != 0);
        return from.IsFullyRead && task.Partitions.Length == 1
            && keyspace is < KeyspaceSettings.DataKeyspacesMax or KeyspaceSettings.SystemId;
    }
}
