using Torc.Core.Maps;
using Torc.Node;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.HotKeys;
using Torc.Protocols.Resp;

namespace Torc.Commands.HotKeys;

/// <summary>TORC.HOTKEYS: asks every member for its hot keys (<see cref="HotKeyListing"/>), and adds them up.</summary>
internal sealed class ClusterHotKeysPlan : CommandPlan
{
    private readonly List<HotKey> _keys = [];
    private readonly List<ushort> _asked = []; // the queried nodes, indexed by request number
    private readonly List<ushort> _missing = [];
    private HotKeyOrder _order;
    private int _count = 10;
    private bool _isLocal;

    public override void Start(PlanContext context)
    {
        if (!TryReadOptions(context.Arguments))
        {
            context.Reply.Error($"ERR syntax error: TORC.HOTKEYS accepts COUNT (1 to {StartOptions.CountMax}), BY "
                + "(REQUESTS, BYTES or CPU) and LOCAL");
            context.Finish();
            return;
        }
        TorcNode node = context.Session.Node;
        ClusterView view = node.View;
        _keys.AddRange(HotKeyListing.Of(node.HotKeys, _count));
        foreach (ushort other in view.Peers.Select(static peer => peer.Node.Id).Where(other => other != view.Self && !_isLocal))
        {
            bool isAsked = view.Map!.Level >= ClusterLevel.HotKeys;
            (isAsked ? _asked : _missing).Add(other);
            if (isAsked)
                TaskCommand.Issue(context, new TaskRequest(TaskPurpose.HotKeys, other, [0])
                {
                    Argument = (ulong)_count,
                    MsLeft = node.Options.OperationTimeoutMs
                });
        }
        FinishIfAllAnswered(context);
    }

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (!HotKeyListing.TryRead(reply, _keys))
            _missing.Add(_asked[part]);
        FinishIfAllAnswered(context);
    }

    private bool TryReadOptions(CommandBuffer arguments)
    {
        for (int at = 1; at < arguments.Count; at++)
        {
            ReadOnlySpan<byte> name = arguments[at];
            if (name.Is("LOCAL"u8))
            {
                _isLocal = true;
                continue;
            }
            ReadOnlySpan<byte> value = ++at < arguments.Count ? arguments[at] : default;
            if (name.Is("BY"u8) && (value.Is("REQUESTS"u8) || value.Is("BYTES"u8) || value.Is("CPU"u8)))
                _order = value.Is("CPU"u8) ? HotKeyOrder.Processor : value.Is("BYTES"u8) ? HotKeyOrder.Bytes : HotKeyOrder.Requests;
            else if (!name.Is("COUNT"u8) || !StartOptions.TryCount(value, StartOptions.CountMax, out _count))
                return false;
        }
        return true;
    }

    private void FinishIfAllAnswered(PlanContext context)
    {
        if (context.Outstanding > 0)
            return;
        (ByteWriter reply, RespProtocol protocol) = (context.Reply, context.Call.Protocol);
        IReadOnlyList<HotKey> keys = HotKey.Top(HotKey.Sums(_keys), _count, _order);
        reply.MapHeader(2, protocol);
        reply.Bulk("keys");
        reply.ArrayHeader(keys.Count);
        foreach (HotKey key in keys)
            Write(reply, protocol, key, key.IsShownTo(context.Session.Login));
        reply.Bulk("missing-nodes");
        reply.ArrayHeader(_missing.Count);
        foreach (ushort node in _missing.Order())
            reply.Integer(node);
        context.Finish();
    }

    private static void Write(ByteWriter reply, RespProtocol protocol, HotKey key, bool isShown)
    {
        // "cut" means that the key's name was truncated, and "tamed" that its requests are being coalesced.
        (string Name, double Value)[] figures =
        [
            ("cut", key.IsTruncated ? 1 : 0), ("db", key.Database), ("tamed", key.IsCoalesced ? 1 : 0),
            ("reads", key.Reads.Requests), ("read-bytes", key.Reads.Bytes), ("read-cpu-us", key.Reads.ProcessorMicros),
            ("writes", key.Writes.Requests), ("write-bytes", key.Writes.Bytes), ("write-cpu-us", key.Writes.ProcessorMicros),
        ];
        reply.MapHeader(1 + figures.Length, protocol);
        reply.Bulk("key");
        if (isShown)
            reply.Bulk(key.Name);
        else
            reply.Null(protocol);
        foreach ((string name, double value) in figures)
        {
            reply.Bulk(name);
            reply.Integer((long)Math.Ceiling(value));
        }
    }
}
