using System.Text;

namespace Torc.Scripts.Values;

/// <summary>
/// Accounts for a script's memory and CPU steps. When its allocations pass a threshold, an accounting pass measures the
/// objects that are still reachable, so that garbage does not count. A script that would exceed its limit fails before
/// the memory is allocated.
/// </summary>
internal sealed class Heap
{
    /// <summary>The <see cref="LuaObject.MarkEpoch"/> of shared objects, which count toward no script's memory.</summary>
    public const int ExemptFromAccounting = -1;

    private const long RecountBytesMin = 1 << 20;
    private const int BytesPerStep = 64;

    private long _limit = long.MaxValue;
    private long _nextRecountBytes = RecountBytesMin;
    private uint _identities;

    /// <summary>Traverses the reachable objects, and returns their total size.</summary>
    public Func<long>? MeasureLiveBytes { get; set; }

    /// <summary>The live bytes at the last accounting pass, plus the bytes allocated since.</summary>
    public long Bytes { get; private set; }

    /// <summary>
    /// The value of <see cref="Bytes"/> when the current library function began. Objects that it has built since are
    /// not reachable yet, but must still be counted.
    /// </summary>
    public long BytesBeforeCall { get; set; }

    /// <summary>
    /// The steps left in the script's time slice. An instruction costs one step, and expensive operations cost more.
    /// </summary>
    public int StepsLeft { get; set; }

    public uint NextIdentity() => ++_identities;

    public void Reset(long limit)
    {
        _limit = limit;
        Bytes = BytesBeforeCall = 0;
        _nextRecountBytes = Math.Min(RecountBytesMin, limit);
    }

    /// <summary>
    /// Charges steps for expensive work. Steps beyond the current slice still count toward the run's limit.
    /// </summary>
    public void ChargeCpuSteps(long steps) => StepsLeft = (int)Math.Max(StepsLeft - steps, int.MinValue / 2);

    /// <summary>Accounts for memory that is about to be allocated, and throws if it would exceed the limit.</summary>
    public void ChargeMemory(long bytes)
    {
        if (bytes >= BytesPerStep)
            ChargeCpuSteps(bytes / BytesPerStep);
        Bytes += bytes;
        if (Bytes > _nextRecountBytes)
            Recount(bytes);
    }

    public LuaString NewString(ReadOnlySpan<byte> text)
    {
        ChargeMemory(text.Length + LuaString.OverheadBytes);
        return text.Length == 0 ? LuaString.Empty : new LuaString(text.ToArray());
    }

    public LuaString NewString(string text)
    {
        ChargeMemory(text.Length + LuaString.OverheadBytes);
        return new LuaString(Encoding.Latin1.GetBytes(text));
    }

    /// <summary>
    /// Wraps an array in a string without copying it. The caller must have charged for the array, and must not modify
    /// it.
    /// </summary>
    public static LuaString WrapAsString(byte[] bytes) => new(bytes);

    private void Recount(long wanted)
    {
        long pending = Math.Max(Bytes - BytesBeforeCall, wanted);
        long reachable = MeasureLiveBytes?.Invoke() ?? 0;
        Bytes = reachable + pending;
        BytesBeforeCall = reachable;
        _nextRecountBytes = Math.Min(Math.Max(Bytes * 2, RecountBytesMin), _limit);
        if (Bytes <= _limit)
            return;
        Bytes = BytesBeforeCall = reachable; // the failed call's objects become garbage
        throw LuaError.OutOfMemory();
    }
}
