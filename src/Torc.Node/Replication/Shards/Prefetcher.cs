using System.Runtime.CompilerServices;
using Torc.Core.Maps;
using Torc.Core.Rows.Large;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Paxos.OneRound;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Storage;

namespace Torc.Node.Replication.Shards;

/// <summary>
/// Loads the memory that the next inputs will touch into the CPU cache. The store mostly waits for cache misses, and
/// many concurrent misses take hardly longer than one. The host calls this for the upcoming inputs, and then runs as
/// many as were prefetched. It affects only speed, never results.
/// </summary>
public sealed class Prefetcher
{
    /// <summary>
    /// The maximum number of inputs that are prefetched together. It roughly matches the number of loads that a CPU can
    /// have in flight.
    /// </summary>
    public const int BatchMax = 32;

    private readonly Shard _shard;
    private readonly RecordPrefetch[] _prefetches = new RecordPrefetch[BatchMax];
    // The operations that the upcoming messages answer. Storing IDs instead of references avoids GC write barriers.
    private readonly ulong[] _answered = new ulong[BatchMax];
    private readonly NamePrefetcher _names = new(BatchMax); // for hash fields and set members
    private int _answeredCount, _addedCount;

    internal Prefetcher(Shard shard) => _shard = shard;

    /// <summary>
    /// Prefetches for up to <see cref="BatchMax"/> upcoming requests, and returns how many it covered. A single request
    /// is not prefetched, because its cache misses would cost as much here as when it runs.
    /// </summary>
    [SkipLocalsInit]
    [MethodImpl(MethodImplOptions.NoInlining)] // if inlined, the caller would zero the scratch space
    public int Prefetch(ReadOnlySpan<Request> next)
    {
        int count = Math.Min(next.Length, BatchMax);
        if (count <= 1)
            return count;
        // On the stack, because different threads run this shard, and a shared array would bounce between CPU caches.
        Unsafe.SkipInit(out Scratch scratch);
        Span<RecordPrefetch> prefetches = scratch;
        bool namesElements = false;
        for (int index = 0; index < count; index++)
        {
            Request request = next[index];
            var key = new RecordKey(request.Keyspace, request.Partition, request.KeyHash, request.Key);
            Begin(key, request.Spec.IsWrite ? RecordUse.Write : RecordUse.Read, ref prefetches[index]);
            namesElements |= request.Spec.ElementArgumentIndex is not null;
        }
        _shard.Store.FinishPrefetch(prefetches[..count]);
        _shard.Rows.Observers.FinishPrefetch();
        if (namesElements)
            PrefetchElements(next[..count]);
        return count;
    }

    /// <summary>
    /// Prefetches for a peer's next messages, and for the operations that they answer. Messages for other shards are
    /// skipped. Returns the number of messages read.
    /// </summary>
    public int Prefetch(ref PeerMessageReader next)
    {
        Span<RecordPrefetch> prefetches = _prefetches;
        int count = 0;
        for (; count < BatchMax && next.TryRead(out PeerMessage message); count++)
        {
            prefetches[count].End();
            if (_shard.IsFor(message))
                Begin(message, ref prefetches[count]);
        }
        _shard.Store.FinishPrefetch(prefetches[..count]);
        if (_answeredCount > 0)
            PrefetchAnswered();
        _shard.Rows.Observers.FinishPrefetch();
        return count;
    }

    /// <summary>
    /// Call this before each key of a write batch. It prefetches <see cref="BatchMax"/> keys at a time.
    /// </summary>
    internal void Prefetch(BatchKey[] keys, int next)
    {
        int count = Math.Min(keys.Length - next, BatchMax);
        if (next % BatchMax != 0 || count <= 1)
            return;
        for (int index = 0; index < count; index++)
            Begin(keys[next + index].RecordKey, RecordUse.Write, ref _prefetches[index]);
        _shard.Store.FinishPrefetch(_prefetches.AsSpan(0, count));
        _shard.Rows.Observers.FinishPrefetch();
    }

    /// <summary>Adds a key that a transaction is about to use. Returns false if the batch is full.</summary>
    internal bool TryAdd(byte keyspace, ReadOnlySpan<byte> key)
    {
        if (_addedCount == BatchMax)
            return false;
        var partition = (ushort)_shard.View.Map!.PartitionOf(Slots.Of(key));
        _shard.Store.Prefetch(new RecordKey(keyspace, partition, key), RecordUse.Read, ref _prefetches[_addedCount++]);
        return true;
    }

    /// <summary>Loads the records of the keys from <see cref="TryAdd"/>.</summary>
    internal void FinishAdded()
    {
        _shard.Store.FinishPrefetch(_prefetches.AsSpan(0, _addedCount));
        _addedCount = 0;
    }

    /// <summary>Loads the elements of large collections that the requests refer to by name.</summary>
    private void PrefetchElements(ReadOnlySpan<Request> requests)
    {
        foreach (Request request in requests)
        {
            if (request.Spec.ElementArgumentIndex is not { } name)
                continue;
            var key = new RecordKey(request.Keyspace, request.Partition, request.KeyHash, request.Key);
            if (_shard.Store.PeekLarge(key) is LargeCollection large)
                _names.Add(large.Row, request.Arguments[name], needsPosition: request.Spec.IsWrite);
        }
        _names.Finish();
    }

    private void Begin(in PeerMessage message, ref RecordPrefetch prefetch)
    {
        if (ReplicaRequests.TryKeyOf(message, out RecordKey key, out RecordUse use))
            Begin(key, use, ref prefetch);
        else if (message.Kind == PeerMessageKind.Forward)
            BeginForwarded(message.Partition, message.Body, ref prefetch);
        else if (message.Kind == PeerMessageKind.IdentifiedForward) // a forward with a request ID
            BeginForwarded(message.Partition, IdentifiedForwardMessage.ForwardBodyOf(message.Body), ref prefetch);
        else if (PeerReplies.TryOperationOf(message, out ulong operation))
            BeginAnswered(operation);
    }

    private void BeginForwarded(ushort partition, ReadOnlySpan<byte> body, ref RecordPrefetch prefetch)
    {
        if (!ForwardMessage.TryReadKey(body, out byte keyspace, out ReadOnlySpan<byte> key))
            return;
        CommandKind kind = ForwardMessage.KindOf(body);
        if (kind == CommandKind.Read)
            Begin(new RecordKey(keyspace, partition, key), RecordUse.Read, ref prefetch);
        else if (kind is CommandKind.Write or CommandKind.ReadModifyWrite)
            Begin(new RecordKey(keyspace, partition, key), RecordUse.Write, ref prefetch);
    }

    private void BeginAnswered(ulong id)
    {
        if (_shard.Operations.Find(id) is not { } operation)
            return;
        CpuCache.Prefetch(operation, Operation.PrefetchBytes);
        _answered[_answeredCount++] = id;
    }

    /// <summary>Loads what the answered operations refer to, and then the records that they will replace.</summary>
    private void PrefetchAnswered()
    {
        ReadOnlySpan<ulong> answered = _answered.AsSpan(0, _answeredCount);
        _answeredCount = 0;
        foreach (ulong id in answered)
            _shard.Operations.Find(id)!.Prefetch();
        int count = 0;
        foreach (ulong id in answered)
        {
            // A one-round Paxos update stores its row locally only once a peer has accepted it, so the answer will
            // cause a write.
            if (_shard.Operations.Find(id) is OneRoundOperation proposer && proposer.PrefetchForStore())
                Begin(proposer.RecordKey, RecordUse.Write, ref _prefetches[count++]);
        }
        _shard.Store.FinishPrefetch(_prefetches.AsSpan(0, count));
    }

    private void Begin(in RecordKey key, RecordUse use, ref RecordPrefetch prefetch)
    {
        _shard.Store.Prefetch(key, use, ref prefetch);
        if (use == RecordUse.Write)
            _shard.Rows.Observers.Prefetch(key);
    }

    [InlineArray(BatchMax)]
    private struct Scratch
    {
        private RecordPrefetch _first;
    }
}
