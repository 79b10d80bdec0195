using Torc.Commands.Dumps;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Replication.ActiveActive;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.ConflictPolicies;

/// <summary>
/// TORC.LOSTVALUE: finds a key's latest <see cref="LostValue"/>. It asks all nodes instead of the key's replicas,
/// because conflicts stay behind when a partition moves.
/// </summary>
internal sealed class LostValuePlan : CommandPlan
{
    private ulong _lastStamp; // of the latest lost write that a node has reported
    private byte[] _value = [];
    private readonly List<string> _askedSites = []; // the data center of each request, in order
    private readonly HashSet<string> _answeredSites = [];
    private bool _lacksAnswer;

    public static CommandSpec Spec => new()
    {
        Name = "torc.lostvalue",
        Arity = -2,
        Kind = CommandKind.Plan,
        MakePlan = static () => new LostValuePlan(),
        Flags = CommandFlags.Admin | CommandFlags.NoScript | CommandFlags.NoMulti,
        Keys = KeyPositions.One,
        KeySpecFlags = ["RO access"],
        MinClusterLevel = ClusterLevel.StoredConflicts,
        Tips = CommandTips.Nondeterministic,
        Categories = CategoryNames.Administration,
        Group = "server",
        Syntax = "key [data-center]",
        Complexity = "O(N) in the size of the value",
        Summary = "Returns the value that a key had after its last lost write in an active-active database, as a "
            + "payload for RESTORE, or nil if that write was a delete.",
    };

    public override void Start(PlanContext context)
    {
        CommandBuffer arguments = context.Arguments;
        if (arguments.Count > 3)
        {
            context.Reply.Error(CommandErrors.Syntax);
            context.Finish();
            return;
        }
        string? dataCenter = arguments.Count == 3 ? arguments[2].Text() : null;
        byte keyspace = context.Databases.StorageIdOf(context.Call.Keyspace);
        ulong id = Request.DbKeyHashOf(keyspace, StableHash.Hash64(arguments[1]));
        foreach (NodeInfo node in context.Session.View.Map!.Nodes)
        {
            if ((dataCenter is not null && node.DataCenter != dataCenter) || node.State == NodeState.Gone)
                continue;
            _askedSites.Add(node.DataCenter);
            TaskCommand.Issue(context, new TaskRequest(TaskPurpose.LostValue, node.Id, [0])
            {
                Argument = id,
                MsLeft = context.Session.Node.Options.OperationTimeoutMs,
            });
        }
        if (context.Outstanding == 0)
            Finish(context);
    }

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (ReplyReader.IsError(reply))
        {
            _lacksAnswer = true;
        }
        else
        {
            _answeredSites.Add(_askedSites[part]);
            KeepIfLater(new ByteReader(ReplyReader.BulkOf(reply)));
        }
        if (context.Outstanding == 0)
            Finish(context);
    }

    private void KeepIfLater(ByteReader answer)
    {
        ulong stamp = answer.ReadUInt64();
        if (stamp < _lastStamp || (stamp == _lastStamp && _value.Length > 0))
            return;
        _lastStamp = stamp;
        _value = answer.TakeRest().ToArray();
    }

    private void Finish(PlanContext context)
    {
        ByteWriter reply = context.Reply;
        if (_askedSites.Find(site => !_answeredSites.Contains(site)) is { } silent)
            reply.Error($"UNAVAILABLE data center {silent} may have lost a later write, and did not respond; wait for "
                + "it, or name another data center");
        else if (LostValue.TryRead(_value, context.Arguments[1], out RowKind kind, out ReadOnlySpan<byte> value))
            WriteDump(context, kind, value);
        else if (_lacksAnswer)
            reply.Error("UNAVAILABLE a node that may have the lost value did not respond; see torc status");
        else if (_lastStamp == 0)
            reply.Error("ERR no lost write of this key is listed; see torc conflicts for its database and data center");
        else
            reply.Error("ERR the lost value was not kept, because it was too large or later ones needed the space");
        context.Finish();
    }

    private void WriteDump(PlanContext context, RowKind kind, ReadOnlySpan<byte> value)
    {
        if (kind == RowKind.None)
        {
            context.Reply.Null(context.Call.Protocol);
            return;
        }
        using var dump = new ByteWriter();
        long writtenMs = new Version(_lastStamp, 0).WallMs;
        DumpWriter.End(dump, ValueDump.Write(dump, kind, context.Arguments[1], value, writtenMs));
        context.Reply.Bulk(dump.Written);
    }
}
