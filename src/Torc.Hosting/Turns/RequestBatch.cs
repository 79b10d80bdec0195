using System.Runtime.InteropServices;
using Torc.Base;
using Torc.Node.Replication.Contracts;

namespace Torc.Hosting.Turns;

/// <summary>Requests of one connection for one shard, in order, and how many of them have run.</summary>
internal sealed class RequestBatch
{
    internal List<Request> Requests { get; } = [];

    internal IRequestSource? Owner { get; private set; }

    internal int Next { get; set; }

    /// <summary>The next batch that was queued together with this one, often from another connection.</summary>
    internal RequestBatch? Following { get; set; }

    /// <summary>
    /// Whether the requests must run even if the client has disconnected. A transaction needs this to remain atomic and
    /// to release its keys.
    /// </summary>
    internal bool MustRun { get; private set; }

    /// <summary>
    /// Whether all requests have run, or the rest can be dropped because the client has disconnected.
    /// </summary>
    internal bool IsFinished => Next >= Requests.Count || (Owner!.IsClosed && !MustRun);

    internal static RequestBatch Rent(IRequestSource owner, bool mustRun)
    {
        RequestBatch batch = FreeList<RequestBatch>.Rent();
        batch.Owner = owner;
        batch.MustRun = mustRun;
        return batch;
    }

    /// <summary>Copies the next requests of this and the following batches, and returns how many it copied.</summary>
    internal int CopyUpcoming(Span<Request> upcoming)
    {
        int count = 0;
        for (RequestBatch? batch = this; batch is not null && count < upcoming.Length; batch = batch.Following)
        {
            if (batch.IsFinished)
                continue;
            int taken = Math.Min(batch.Requests.Count - batch.Next, upcoming.Length - count);
            CollectionsMarshal.AsSpan(batch.Requests).Slice(batch.Next, taken).CopyTo(upcoming[count..]);
            count += taken;
        }
        return count;
    }

    internal void Return()
    {
        Requests.Clear();
        Owner = null;
        Next = 0;
        Following = null;
        FreeList<RequestBatch>.Return(this);
    }
}
