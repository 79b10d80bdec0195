using Torc.Core.Cells.Parts;
using Torc.Node.Commands;
using Torc.Node.Commands.Strings.Long;
using Torc.Node.Requests;
using Torc.Node.Shards;
using Torc.Protocols.Resp;
using Torc.Storage;

namespace Torc.Node.Parts;

/// <summary>Runs a <see cref="PartCommand"/>.</summary>
internal sealed class PartRequest(PartOwner owner, Request request) : Errand(owner.Shard)
{
    private readonly PartId _part = PartCommand.PartOf(request);

    public static void Begin(Shard shard, Request request)
    {
        PartOwner owner = shard.Parted.OwnerOf(new RecordKey(PartCommand.KeyspaceOf(request), request.Partition, request.KeyHash, request.Key));
        owner.RunNow(new PartRequest(owner, request));
    }

    protected override IEnumerable<Wait> Run() => PartCommand.BytesOf(request).IsEmpty ? Get() : Put();

    private IEnumerable<Wait> Get()
    {
        if (owner.Parts.TryGetValue(_part, out long until) && until != PartOwner.InUse)
            owner.ReadUntilMicros = Shard.Deadline(PartSweep.FormerMs(Shard));
        var search = new PartSearch(this, owner, [_part]);
        foreach (Wait wait in search.Run(keeps: false, asksOthers: PartCommand.IsForAll(request)))
            yield return wait;
        if (search.Found[0] is { } bytes)
            Shard.Replies.Begin(request).Bulk(bytes);
        else
            Shard.Replies.Begin(request).Error("UNAVAILABLE a part of this value is on no copy that is up, or the value was replaced while it was read; try again"u8);
        Shard.Replies.End(request);
    }

    /// <summary>A copy that does not get the part now fetches it when the row comes.</summary>
    private IEnumerable<Wait> Put()
    {
        while (!owner.TryPut(this, _part, PartCommand.BytesOf(request), out Wait wait))
        {
            if (Shard.Parted.Shortage is { } shortage)
            {
                Shard.Replies.Error(request, ChangeOperation.ErrorOf(shortage, Shard), refused: false);
                yield break;
            }
            yield return wait;
        }
        ushort[] others = PartCommand.IsForAll(request) ? PartCall.NodesOf(owner) : [];
        PartCall[] calls = [.. others.TakeWhile(_ => !Shard.Operations.IsFull).Select(node => new PartCall(this, node, owner, _part, PartCommand.BytesOf(request)))];
        while (Array.Exists(calls, static call => !call.IsOver))
            yield return Wait.ForPeers;
        Shard.Replies.Send(request, "+OK\r\n"u8, refused: false);
    }
}
