namespace Torc.Scripts.Values;

/// <summary>
/// Remembers where each Lua table was written in an output, so that a serializer can copy the bytes of a repeated table
/// instead of traversing it again. This bounds the work for shared subtables: 60 tables that each refer twice to the
/// next expand to 2^60. To keep the common case cheap, nothing is recorded while the output is small, or for a table's
/// first occurrence.
/// </summary>
/// <param name="depthMax">
/// The 0-based depth at which the serializer truncates tables. Bytes that include a truncation can be reused only at
/// the same depth.
/// </param>
internal struct WrittenTables(int depthMax)
{
    private const int UntrackedSlots = 4096, RevisitedSlotsMax = 1 << 17;
    private const int AnyDepth = -1, NotKept = -1;

    private Dictionary<(LuaTable Table, int Depth), (Range Bytes, int Height)?>? _known;
    private long _revisitedSlots;
    private int _deepest;

    /// <summary>The work so far: the number of tables and table slots that were traversed.</summary>
    public long SlotsTraversed { get; private set; }

    /// <summary>
    /// Whether too much work has gone into repeated tables that cannot be copied, because they are cyclic or reach the
    /// maximum depth.
    /// </summary>
    public readonly bool IsOverBudget => _revisitedSlots > RevisitedSlotsMax;

    public bool TryFind(LuaTable table, int depth, out Range bytes)
    {
        bytes = default;
        if (_known is null || !table.WasSerialized)
            return false;
        var found = _known.GetValueOrDefault((table, AnyDepth));
        if (found is null || depth + found.Value.Height >= depthMax)
            found = _known.GetValueOrDefault((table, depth));
        if (found is null)
            return false;
        bytes = found.Value.Bytes;
        _deepest = Math.Max(_deepest, depth + found.Value.Height);
        return true;
    }

    /// <summary>
    /// Call this before writing or truncating a table, and pass the result to <see cref="Close"/> afterward.
    /// </summary>
    public (int Start, int OuterDeepest) Open(LuaTable table, int depth, int start)
    {
        int slots = 1 + table.ArrayPart.Length + table.HashPart.Length, outerDeepest = _deepest;
        bool isKept = table.WasSerialized && SlotsTraversed > UntrackedSlots;
        if (isKept && !(_known ??= []).TryAdd((table, AnyDepth), null))
            _revisitedSlots += slots;
        table.WasSerialized = true;
        SlotsTraversed += slots;
        _deepest = depth;
        return (isKept ? start : NotKept, outerDeepest);
    }

    public void Close(LuaTable table, int depth, (int Start, int OuterDeepest) opened, int end)
    {
        if (opened.Start != NotKept)
            _known![(table, _deepest < depthMax ? AnyDepth : depth)] = (opened.Start..end, _deepest - depth);
        _deepest = Math.Max(_deepest, opened.OuterDeepest);
    }
}
