namespace Torc.Scripts.Values;

/// <summary>
/// Remembers where in an output a table was written. Tables may share their parts, so that 60 of them stand for 2^60: a writer copies
/// the bytes of one that comes again, instead of walking it. Nothing is remembered of a small value, or of a table met for the first time.
/// </summary>
/// <param name="depthMax">The depth, from 0, at which the writer cuts tables off. What holds such a cut fits only the depth that it was written at.</param>
internal struct WrittenTables(int depthMax)
{
    private const int FreeSlots = 4096, SlotsAgainMax = 1 << 17;
    private const int AnyDepth = -1, NotKept = -1;

    private Dictionary<(LuaTable Table, int Depth), (Range Bytes, int Height)?>? _known;
    private long _slotsAgain;
    private int _deepest;

    /// <summary>The work so far: tables that were walked, and their slots.</summary>
    public long Slots { get; private set; }

    /// <summary>Too much was walked again that cannot be copied: tables that hold themselves, or reach the greatest depth.</summary>
    public readonly bool IsSpent => _slotsAgain > SlotsAgainMax;

    public bool TryFind(LuaTable table, int depth, out Range bytes)
    {
        bytes = default;
        if (_known is null || !table.WasWritten)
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

    /// <summary>Call before a table is written or cut off, and give the result to <see cref="Close"/> after it.</summary>
    public (int Start, int OuterDeepest) Open(LuaTable table, int depth, int start)
    {
        int slots = 1 + table.ArrayPart.Length + table.HashPart.Length, outerDeepest = _deepest;
        bool isKept = table.WasWritten && Slots > FreeSlots;
        if (isKept && !(_known ??= []).TryAdd((table, AnyDepth), null))
            _slotsAgain += slots;
        table.WasWritten = true;
        Slots += slots;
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
