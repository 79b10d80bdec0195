using Torc.Node.Replication.Transactions;

namespace Torc.Node.Clients.Transactions;

/// <summary>
/// One call's part of <see cref="TransactionMemory"/>. The size of a value is known only once it is held, so the call
/// asks for its keys in rounds, estimates the next round from the values that it has, and reserves memory for that.
/// </summary>
/// <remarks>A call must hold no key while it waits here, because the calls that have the memory may need it.</remarks>
internal sealed class MemoryReservation(TransactionMemory memory)
{
    private const int Copies = TransactionMemory.CopiesOfValue;

    /// <summary>The size of the first round, for which there is no estimate.</summary>
    private const int FirstKeysMax = 4;

    /// <summary>A later round asks for about this part of the limit.</summary>
    private const int RoundOneIn = 16;

    /// <summary>A round has at most this multiple of the keys on which the estimate rests.</summary>
    private const int GrowthFactor = 16;

    /// <summary>A call that needs less than this part of the limit reserves nothing.</summary>
    private const int UnreservedOneIn = 128;

    /// <summary>After this time, the stores have nothing more to give up.</summary>
    private const long RoomWaitMicrosMax = 1_000_000;

    private Phase _phase;
    private long _bytes;
    private long _sinceMicros; // when the phase began
    private long _averageValueBytes = 1;
    private int _sampledKeys;

    private enum Phase
    {
        None,
        Queued,
        AwaitingRoom,
        Granted,
    }

    /// <summary>The limit on the total size of the call's values.</summary>
    public long ValueBytesMax => memory.BytesMax / Copies;

    /// <summary>The number of keys to ask for in the next round.</summary>
    public int RoundKeys =>
        _sampledKeys == 0 ? FirstKeysMax : Math.Min(1 + (KeysMax / RoundOneIn), _sampledKeys * GrowthFactor);

    /// <summary>About so many keys reach <see cref="ValueBytesMax"/>.</summary>
    public int KeysMax => int.CreateSaturating(1 + (ValueBytesMax / _averageValueBytes));

    /// <summary>Returns whether the call may run its next round. Otherwise it has to ask again after a pause.</summary>
    public bool TryCover(long heldBytes, int heldKeys, int missingKeys, long nowMicros)
    {
        if (heldKeys > 0 && heldKeys >= _sampledKeys)
        {
            _sampledKeys = heldKeys;
            _averageValueBytes = 1 + (heldBytes / heldKeys);
        }
        long nextBytes = Copies * (heldBytes + (Math.Min(missingKeys, RoundKeys) * _averageValueBytes));
        if (Math.Min(nextBytes, memory.BytesMax) > Math.Max(_bytes, memory.BytesMax / UnreservedOneIn))
        {
            // Doubling instead of trusting the estimate keeps one large value among small ones from emptying the cache.
            long allBytes = Copies * (heldBytes + (missingKeys * _averageValueBytes));
            Release();
            _bytes = Math.Min(Math.Min(2 * nextBytes, allBytes + (allBytes / 8)), memory.BytesMax);
            Enter(Phase.Queued, nowMicros);
        }
        if (_phase == Phase.Queued && memory.TryReserve(_bytes, _sinceMicros, nowMicros))
            Enter(Phase.AwaitingRoom, nowMicros);
        bool hasWaitedEnough = nowMicros - _sinceMicros > RoomWaitMicrosMax;
        if (_phase == Phase.AwaitingRoom && (hasWaitedEnough || memory.PollRoom(nowMicros)))
            Enter(Phase.Granted, nowMicros);
        return _phase is Phase.None or Phase.Granted;
    }

    public void Release()
    {
        if (_phase is Phase.AwaitingRoom or Phase.Granted)
            memory.Release(_bytes);
        _phase = Phase.None;
        _bytes = 0;
    }

    private void Enter(Phase phase, long nowMicros)
    {
        _phase = phase;
        _sinceMicros = nowMicros;
    }
}
