using Torc.Node.Replication.Transactions.Execution;

namespace Torc.Node.Clients.Transactions;

/// <summary>
/// One command's share of <see cref="TransactionMemory"/>. The size of a value is known only once the transaction holds
/// its key (has reserved and read it). The command therefore requests its keys in rounds, estimates the next round from
/// the values that it holds, and reserves memory for that round.
/// </summary>
/// <remarks>
/// A command must hold no keys while it waits for memory, because the commands that have the memory may need those
/// keys.
/// </remarks>
internal sealed class MemoryReservation(TransactionMemory memory)
{
    private const int Copies = TransactionMemory.CopiesOfValue;

    /// <summary>
    /// The number of in-memory copies of a value that exist as soon as its key is held. The others are made for the
    /// commit or the reply.
    /// </summary>
    private const int HeldCopies = Copies / 2;

    /// <summary>The size of the first round, for which there is no estimate.</summary>
    private const int FirstKeysMax = 4;

    /// <summary>A later round requests about 1/16 of the value bytes that one command may hold.</summary>
    private const int RoundDivisor = 16;

    /// <summary>A round has at most this many times as many keys as the estimate is based on.</summary>
    private const int GrowthFactor = 16;

    /// <summary>A command that needs less than 1/128 of the transactions' memory budget reserves nothing.</summary>
    private const int UnreservedDivisor = 128;

    /// <summary>
    /// If the server has not freed enough memory within this time, the command proceeds anyway and does not wait for it
    /// again.
    /// </summary>
    private const long RoomWaitMicrosMax = 1_000_000;

    private Phase _phase;
    private long _bytes;
    private long _unusedBytes; // the part of the reservation that is not allocated yet
    // When the first reservation was queued. A larger reservation keeps that position in the queue.
    private long? _queuedMicros;
    private long _reservedMicros;
    private bool _waitsForRoom = true;
    private long _averageValueBytes = 1;
    private int _sampledKeys;

    private enum Phase
    {
        None,
        Queued, // waiting for a share of the transactions' memory budget
        AwaitingRoom, // has its share, and waits for the server to free that much memory
        Granted,
    }

    /// <summary>The number of keys in the round that <see cref="TryReserveNextRound"/> has planned.</summary>
    public int RoundKeys { get; private set; } = FirstKeysMax;

    /// <summary>Estimates the size of the remaining values from the total size of the held ones.</summary>
    public void Sample(long valueBytes, int keys)
    {
        if (keys == 0 || keys < _sampledKeys)
            return;
        _sampledKeys = keys;
        _averageValueBytes = 1 + (valueBytes / keys);
    }

    /// <summary>Plans the next round. Returns false if the call has to pause, and then ask again.</summary>
    /// <param name="heldBytes">The size of the values that the call holds.</param>
    /// <param name="missingKeys">The number of keys that it does not hold yet.</param>
    /// <param name="asksForAll">
    /// Whether the round should include all keys whose values are expected to fit within the limit.
    /// </param>
    /// <param name="nowMicros">The monotonic time.</param>
    public bool TryReserveNextRound(long heldBytes, int missingKeys, bool asksForAll, long nowMicros)
    {
        PlanRound(asksForAll);
        long nextBytes = Copies * (heldBytes + (Math.Min(missingKeys, RoundKeys) * _averageValueBytes));
        if (Math.Min(nextBytes, memory.BytesMax) > Math.Max(_bytes, memory.BytesMax / UnreservedDivisor))
            Queue(nextBytes, allBytes: Copies * (heldBytes + (missingKeys * _averageValueBytes)), nowMicros);
        if (_phase == Phase.Queued && memory.TryReserve(_bytes, _queuedMicros!.Value, nowMicros))
        {
            _phase = Phase.AwaitingRoom;
            _reservedMicros = nowMicros;
        }
        if (_phase >= Phase.AwaitingRoom)
            SetUnused(Math.Max(0, _bytes - (HeldCopies * heldBytes)));
        if (_phase == Phase.AwaitingRoom)
            _waitsForRoom &= nowMicros - _reservedMicros <= RoomWaitMicrosMax;
        if (_phase == Phase.AwaitingRoom && (!_waitsForRoom || memory.PollRoom(nowMicros)))
            _phase = Phase.Granted;
        return _phase is Phase.None or Phase.Granted;
    }

    public void Release()
    {
        if (_phase >= Phase.AwaitingRoom)
            memory.Release(_bytes);
        SetUnused(0);
        _phase = Phase.None;
        _bytes = 0;
    }

    private void PlanRound(bool asksForAll)
    {
        int fittingKeys = int.CreateSaturating(1 + (memory.ValueBytesMax / _averageValueBytes));
        int usualKeys = Math.Min(1 + (fittingKeys / RoundDivisor), _sampledKeys * GrowthFactor);
        if (_sampledKeys > 0)
            RoundKeys = asksForAll ? fittingKeys : usualKeys;
    }

    /// <summary>
    /// Queues for a larger reservation. It grows by doubling, which limits how often the command must release its keys
    /// and start over. It does not jump to the estimate for all keys, because one large value among small ones would
    /// inflate that estimate, and the server would evict its cached data to make room.
    /// </summary>
    private void Queue(long nextBytes, long allBytes, long nowMicros)
    {
        // Reserve twice the next round's need, but no more than the estimate for all keys plus an eighth.
        long bytes = Math.Max(2 * _bytes, Math.Min(2 * nextBytes, allBytes + (allBytes / 8)));
        Release();
        _bytes = Math.Min(bytes, memory.BytesMax);
        _queuedMicros ??= nowMicros;
        _phase = Phase.Queued;
    }

    private void SetUnused(long bytes)
    {
        memory.AddUnallocated(bytes - _unusedBytes);
        _unusedBytes = bytes;
    }
}
