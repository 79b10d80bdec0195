// Bounds the memory that the commands and replies of all clients take together. A connection that moves a lot of data
// asks for admission before it reads more input, and waits its turn if there is no room. The network then holds its
// client back. Connections with small commands and replies never ask (see ClientAccount).
//
// There are two limits. The lower one covers the connections that were admitted in the last interval, and so bounds how
// fast the process can grow. The higher one covers all connections. With only the lower limit, a few slow clients would
// block all others, although their memory is harmless once the storage caches have shrunk to compensate.
//
// If no connection has been admitted for a while, one is admitted despite the limits, so that stuck clients cannot
// starve the others.

using Torc.Hosting.Shards;

namespace Torc.Hosting.Clients;

/// <summary>
/// Thread-safe. While it holds its lock, it calls only the wake-up callbacks and <see cref="MemoryBrake"/>, which
/// reports whether the process is above its memory limit.
/// </summary>
internal sealed class ClientBudget(MemoryBrake brake)
{
    internal const long IntervalMicros = 100_000;
    internal const long StandstillMicrosMax = 500_000;

    /// <summary>The lower and the higher limit are the process's memory limit divided by these numbers.</summary>
    private const int RecentDivisor = 16;
    private const int TotalDivisor = 8;

    private readonly Lock _gate = new();
    private readonly HashSet<Charge> _charges = [];
    private readonly Queue<(Charge Charge, long Bytes, Action Wake)> _waiting = new();
    private readonly List<Charge> _refreshed = [];
    private long _limitBytes = long.MaxValue;
    private long _recentBytes;
    private long _totalBytes;
    private long _nowMicros;
    private long _lastAdmissionMicros;

    /// <summary>The size of the last large command or reply, as a guess for connections without a history.</summary>
    internal int LargeValueBytes { get; set; }

    /// <summary>The memory for all connections together.</summary>
    internal long BytesMax => Volatile.Read(ref _limitBytes) / TotalDivisor;

    /// <summary>
    /// The memory for the unread replies of clients that send a whole pipeline before reading
    /// (<see cref="OutputShares"/>). It leaves room to admit other connections.
    /// </summary>
    internal long SharedOutputBytes => BytesMax / 2;

    /// <summary>Reserves bytes for a connection, or returns false if it has to call <see cref="Wait"/>.</summary>
    internal bool TryAdmit(Charge charge, long bytes)
    {
        lock (_gate)
        {
            if (_waiting.Count > 0 || !HasRoom(bytes))
                return false;
            Admit(charge, bytes);
            return true;
        }
    }

    /// <summary>Queues a connection. <paramref name="wake"/> is called on its admission, and must not block.</summary>
    internal void Wait(Charge charge, long bytes, Action wake)
    {
        lock (_gate)
        {
            _waiting.Enqueue((charge, bytes, wake));
            AdmitWaiting();
        }
    }

    /// <summary>Sets the memory that a connection holds.</summary>
    /// <param name="usedAdmission">
    /// True if the new size includes the bytes reserved at admission, which releases the reservation.
    /// </param>
    internal void Update(Charge charge, long bytes, bool usedAdmission)
    {
        lock (_gate)
        {
            if (usedAdmission)
                charge.ReservedBytes = 0;
            Set(charge, bytes + charge.ReservedBytes, charge.IsRecent);
            AdmitWaiting();
        }
    }

    internal void Close(Charge charge)
    {
        lock (_gate)
        {
            charge.IsClosed = true;
            Set(charge, 0, isRecent: false);
            AdmitWaiting();
        }
    }

    /// <summary>
    /// Ages the charges and admits waiting connections. Call it on every tick, from one thread, with the process's
    /// memory limit.
    /// </summary>
    internal void Tick(long limitBytes, long nowMicros)
    {
        lock (_gate)
        {
            _limitBytes = limitBytes;
            _nowMicros = nowMicros;
            _refreshed.AddRange(_charges);
            foreach (Charge charge in _refreshed)
            {
                if (nowMicros - charge.AdmittedMicros >= IntervalMicros)
                    Set(charge, charge.Bytes, isRecent: false);
            }
            AdmitWaiting();
        }
        foreach (Charge charge in _refreshed)
            charge.Refresh();
        _refreshed.Clear();
    }

    private bool HasRoom(long bytes) =>
        _nowMicros - _lastAdmissionMicros >= StandstillMicrosMax
        || (_recentBytes < _limitBytes / RecentDivisor && _totalBytes < BytesMax
            && ((_totalBytes == 0 && brake.IsAtMinimum) || !brake.ShouldWait(bytes)));

    private void AdmitWaiting()
    {
        while (_waiting.TryPeek(out (Charge Charge, long Bytes, Action Wake) next)
            && (next.Charge.IsClosed || HasRoom(next.Bytes)))
        {
            _waiting.Dequeue();
            if (next.Charge.IsClosed)
                continue;
            Admit(next.Charge, next.Bytes);
            next.Wake();
        }
    }

    private void Admit(Charge charge, long bytes)
    {
        _lastAdmissionMicros = _nowMicros;
        charge.AdmittedMicros = _nowMicros;
        charge.ReservedBytes = bytes;
        Set(charge, charge.Bytes + bytes, isRecent: true);
    }

    private void Set(Charge charge, long bytes, bool isRecent)
    {
        _totalBytes += bytes - charge.Bytes;
        _recentBytes += (isRecent ? bytes : 0) - (charge.IsRecent ? charge.Bytes : 0);
        if (bytes == 0)
            _charges.Remove(charge);
        else
            _charges.Add(charge);
        charge.Bytes = bytes;
        charge.IsRecent = isRecent;
    }

    /// <summary>The budget's record of one connection.</summary>
    /// <param name="refresh">
    /// Makes the connection call <see cref="Update"/>. The budget has to poll, because it is not notified when the
    /// socket drains output.
    /// </param>
    internal sealed class Charge(Action refresh)
    {
        internal long Bytes { get; set; }

        /// <summary>The part of <see cref="Bytes"/> that was admitted and is not used yet.</summary>
        internal long ReservedBytes { get; set; }

        internal bool IsRecent { get; set; }

        internal bool IsClosed { get; set; }

        internal long AdmittedMicros { get; set; }

        internal void Refresh() => refresh();
    }
}
