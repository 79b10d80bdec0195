namespace Torc.Node.Replication.Transactions.Execution;

/// <summary>
/// The memory budget for the values that a node's transactions load. A transaction with large values reserves memory
/// before it loads them, and polls until the host (the server around the shards) has shrunk the stores' memory to make
/// room. Without that, the process would grow by hundreds of megabytes before the host notices. A single command that
/// loads much of a very large value from disk asks for room in the same way.
/// </summary>
/// <remarks>
/// Any thread may use it. Only the totals are exact; a race on the other fields costs at most another poll.
/// </remarks>
public sealed class TransactionMemory
{
    /// <summary>
    /// The approximate number of copies of a value that a transaction keeps in memory at once: in the disk read buffer,
    /// at the key's coordinator, in the transaction itself, and in the buffers for the reply or the commit.
    /// </summary>
    internal const int CopiesOfValue = 8;

    /// <summary>A transaction that has not polled for this long has stopped waiting.</summary>
    private const long PollMicrosMax = 100_000;

    /// <summary>After a command had to wait, the host keeps room while such commands recur this often.</summary>
    private const long KeptMicros = 5_000_000;

    /// <summary>A command counts as recurring if it needs more than the kept room divided by this number.</summary>
    private const int SimilarDivisor = 4;

    /// <summary>
    /// Reservations of up to the limit divided by this number get room like a single command. For larger ones, kept
    /// room would empty the stores, and an overdraft would take the process far above its limit.
    /// </summary>
    private const int SmallDivisor = 4;

    private long _reservedBytes, _unusedBytes; // unused: reserved but not allocated yet
    private long _wantsRoomUntilMicros;
    private long _commandBytes, _commandWaitsUntilMicros, _keptUntilMicros;
    private long _oldestWaitMicros, _oldestWaitsUntilMicros; // when the oldest wait began, and when it lapses

    /// <summary>The limit for one transaction, and for all reservations together. The host sets it.</summary>
    public long BytesMax { get; set; } = long.MaxValue;

    /// <summary>How much the process can grow now. The host sets it.</summary>
    public long RoomBytes { get; set; } = long.MaxValue;

    /// <summary>
    /// How far commands may exceed <see cref="RoomBytes"/>. The host sets it when it cannot make more room, so that
    /// they do not wait in vain.
    /// </summary>
    public long OverdraftBytes { get; set; }

    public long ReservedBytes => Interlocked.Read(ref _reservedBytes);

    /// <summary>The part of the reservations that the process has allocated already.</summary>
    public long AllocatedBytes => ReservedBytes - Interlocked.Read(ref _unusedBytes);

    /// <summary>The limit on the total size of one transaction's values.</summary>
    internal long ValueBytesMax => BytesMax / CopiesOfValue;

    internal bool IsLimited => BytesMax != long.MaxValue;

    /// <summary>The memory that the host should make room for.</summary>
    public long WantedBytes(long nowMicros) =>
        (nowMicros < _wantsRoomUntilMicros ? Interlocked.Read(ref _unusedBytes) : 0)
        + (nowMicros < _commandWaitsUntilMicros ? _commandBytes : 0);

    /// <summary>The room that the host should keep free, so that a recurring command does not wait each time.</summary>
    public long KeptBytes(long nowMicros) => nowMicros < _keptUntilMicros ? _commandBytes : 0;

    /// <summary>
    /// Returns whether the process has room for a command that allocates all its memory immediately, and otherwise asks
    /// the host to make room. Such a command needs no reservation, because the host's next measurement includes its
    /// memory.
    /// </summary>
    internal bool TryTakeRoom(long bytes, long nowMicros)
    {
        if (!IsLimited)
            return true;
        bool hasRoom = AskForRoom(bytes, nowMicros);
        if (hasRoom)
            RoomBytes -= bytes;
        return hasRoom;
    }

    /// <summary>
    /// Reserves memory. Returns false if an older request is waiting, or other reservations leave too little.
    /// </summary>
    internal bool TryReserve(long bytes, long waitsSinceMicros, long nowMicros)
    {
        if (nowMicros < _oldestWaitsUntilMicros && _oldestWaitMicros < waitsSinceMicros)
            return false;
        long total = Interlocked.Add(ref _reservedBytes, bytes);
        bool fits = total <= BytesMax || total == bytes;
        if (!fits)
            Release(bytes);
        _oldestWaitMicros = waitsSinceMicros;
        _oldestWaitsUntilMicros = fits ? 0 : nowMicros + PollMicrosMax;
        return fits;
    }

    /// <summary>
    /// Returns whether the process has room for all reservations, and otherwise asks the host to make room.
    /// </summary>
    internal bool PollRoom(long nowMicros)
    {
        long bytes = Interlocked.Read(ref _unusedBytes);
        bool isSmall = bytes <= BytesMax / SmallDivisor;
        bool hasRoom = isSmall ? AskForRoom(bytes, nowMicros) : bytes <= RoomBytes;
        _wantsRoomUntilMicros = hasRoom || isSmall ? 0 : nowMicros + PollMicrosMax;
        return hasRoom;
    }

    /// <summary>Changes the amount of memory that is reserved but not allocated yet.</summary>
    internal void AddUnallocated(long bytes) => Interlocked.Add(ref _unusedBytes, bytes);

    internal void Release(long bytes) => Interlocked.Add(ref _reservedBytes, -bytes);

    private bool AskForRoom(long bytes, long nowMicros)
    {
        if (bytes - OverdraftBytes <= RoomBytes)
        {
            if (nowMicros < _keptUntilMicros && bytes > _commandBytes / SimilarDivisor)
                _keptUntilMicros = nowMicros + KeptMicros;
            return true;
        }
        _commandBytes = nowMicros < _commandWaitsUntilMicros ? Math.Max(_commandBytes, bytes) : bytes;
        _commandWaitsUntilMicros = nowMicros + PollMicrosMax;
        _keptUntilMicros = nowMicros + KeptMicros;
        return false;
    }
}
