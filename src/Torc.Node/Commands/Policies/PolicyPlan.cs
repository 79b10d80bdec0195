using Torc.Core.Maps;
using Torc.Node.Commands.Cluster;
using Torc.Node.Control;
using Torc.Protocols.Resp;

namespace Torc.Node.Commands.Policies;

/// <summary>TORC.CLUSTER POLICY: tells the policy of a keyspace, or counts its keys and, if there are none, has the voters decide another.</summary>
internal sealed class PolicyPlan() : MapPlan("the keyspaces", " their policies")
{
    private byte _keyspace;
    private KeyspacePolicy _policy;
    private int _uncounted;
    private long _keys;

    public static bool Check(Request request, ByteWriter reply)
    {
        CommandBuffer arguments = request.Arguments;
        if (arguments.Count > 4)
            reply.Error("ERR say POLICY keyspace [policy]"u8);
        else if (!ArgumentText.TryKeyspace(arguments[2], out _, out _))
            reply.Error($"ERR there is no keyspace {arguments[2].Text()}: they are 0 to {KeyspaceSettings.UserKeyspacesMax - 1}");
        else if (arguments.Count == 4 && !KeyspacePolicies.TryParse(arguments[3].Text(), out _))
            reply.Error($"ERR unknown policy '{arguments[3].Text()}'; the policies are {KeyspacePolicies.AllNames}");
        else
            return true;
        return false;
    }

    public override void Start(PlanContext context)
    {
        ClusterMap map = context.Session.View.Map!;
        _keyspace = (byte)ArgumentText.Integer(context.Arguments[2]);
        KeyspacePolicy present = map.Keyspaces[_keyspace].Policy;
        if (context.Arguments.Count == 3)
        {
            context.Reply.Bulk(KeyspacePolicies.NameOf(present));
            context.Finish();
            return;
        }
        _ = KeyspacePolicies.TryParse(context.Arguments[3].Text(), out _policy);
        if (_policy == present)
        {
            context.Reply.Ok();
            context.Finish();
            return;
        }
        _uncounted = map.PartitionCount;
        while (context.Issued < Math.Min(map.PartitionCount, PartsPlan.PartsOutstandingMax))
            CountNext(context);
    }

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (_uncounted == 0)
        {
            base.OnReply(context, part, reply);
            return;
        }
        if (ReplyReader.IsError(reply))
        {
            context.Reply.Write(reply);
            context.Finish();
            return;
        }
        _keys += ReplyReader.IntegerOf(reply);
        if (context.Issued < context.Session.View.Map!.PartitionCount)
            CountNext(context);
        if (--_uncounted == 0)
            OnCounted(context);
    }

    protected override void OnRefused(PlanContext context, string why) => context.Reply.Error($"ERR the policy may not have changed: {why}");

    private void CountNext(PlanContext context)
    {
        Request request = context.NewRequest(InternalCommands.Count);
        request.Keyspace = _keyspace;
        context.IssueToPartition(request, context.Issued);
    }

    private void OnCounted(PlanContext context)
    {
        if (_keys == 0)
        {
            Ask(context, new ClusterWish.SetPolicy(_keyspace, _policy));
            return;
        }
        context.Reply.Error($"ERR keyspace {_keyspace} holds {_keys} {(_keys == 1 ? "key" : "keys")}, and only an empty one takes another policy: choose another keyspace, or FLUSHDB this one");
        context.Finish();
    }
}
