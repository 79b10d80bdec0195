using Torc.Node.Commands;
using Torc.Node.Commands.Units;
using Torc.Node.Shards;

namespace Torc.Node.ChangeSets;

/// <summary>Has another node finish a set that is left here: this one's copy of the partition does not count.</summary>
internal sealed class SetHandOver(Shard shard, ChangeSet set) : IRequestOwner
{
    public void Begin()
    {
        Request request = SetFinisher.NewRequest(shard, KeepSetCommand.Name, this);
        SetFinisher.Ask(request, set.WholeIn(shard), shard);
        shard.Route(request);
    }

    public void OnEnded(Request request, ReadOnlySpan<byte> reply)
    {
        if (reply.StartsWith("+OK"u8))
            shard.Sets.Forget(set.Name);
        else
            shard.Sets.Tried(set.Name);
    }
}
