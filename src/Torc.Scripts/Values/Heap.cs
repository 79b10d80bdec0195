using System.Text;

namespace Torc.Scripts.Values;

/// <summary>
/// Counts what a script allocates. When that passes a threshold, a census walks everything the script can still reach: garbage
/// counts for nothing, and a script that holds more than its limit fails before the memory is taken.
/// </summary>
internal sealed class Heap
{
    /// <summary>The <see cref="LuaObject.Census"/> of objects that belong to no script.</summary>
    public const int Uncounted = -1;

    private const long CensusBytesMin = 1 << 20;
    private const int BytesInStep = 64;

    private long _limit = long.MaxValue;
    private long _nextCensus = CensusBytesMin;
    private uint _identities;

    /// <summary>Walks what is alive, and returns its bytes.</summary>
    public Func<long>? CountLive { get; set; }

    /// <summary>Bytes that are alive, and those allocated since they were last counted.</summary>
    public long Bytes { get; private set; }

    /// <summary><see cref="Bytes"/> when the library function under way began: what it has built since cannot be reached yet.</summary>
    public long BytesAtCall { get; set; }

    /// <summary>Steps that the script may still take in its slice. Whatever takes long for its size takes more of them.</summary>
    public int Steps { get; set; }

    public uint NextIdentity() => ++_identities;

    public void Reset(long limit)
    {
        _limit = limit;
        Bytes = BytesAtCall = 0;
        _nextCensus = Math.Min(CensusBytesMin, limit);
    }

    /// <summary>Takes steps for work that is long. Steps beyond the slice count towards the run's limit.</summary>
    public void Work(long steps) => Steps = (int)Math.Max(Steps - steps, int.MinValue / 2);

    /// <summary>Call before allocating.</summary>
    public void Charge(long bytes)
    {
        if (bytes >= BytesInStep)
            Work(bytes / BytesInStep);
        Bytes += bytes;
        if (Bytes > _nextCensus)
            TakeCensus(bytes);
    }

    public LuaString NewString(ReadOnlySpan<byte> text)
    {
        Charge(text.Length + LuaString.OverheadBytes);
        return text.Length == 0 ? LuaString.Empty : new LuaString(text.ToArray());
    }

    public LuaString NewString(string text)
    {
        Charge(text.Length + LuaString.OverheadBytes);
        return new LuaString(Encoding.Latin1.GetBytes(text));
    }

    /// <summary>A string over an array that nobody else keeps, and that is paid for.</summary>
    public static LuaString Adopt(byte[] bytes) => new(bytes);

    private void TakeCensus(long wanted)
    {
        long underWay = Math.Max(Bytes - BytesAtCall, wanted);
        long reachable = CountLive?.Invoke() ?? 0;
        Bytes = reachable + underWay;
        BytesAtCall = reachable;
        _nextCensus = Math.Min(Math.Max(Bytes * 2, CensusBytesMin), _limit);
        if (Bytes <= _limit)
            return;
        Bytes = BytesAtCall = reachable; // the allocation does not happen, and what led to it is dropped
        throw new LuaError(LuaError.OutOfMemoryText);
    }
}
