using Torc.Scripts.Values;

namespace Torc.Scripts.Running;

/// <summary>
/// Measures the memory that is reachable from a script, like the mark phase of a garbage collector. Each pass marks
/// objects with its own number, the mark epoch. Object sizes are estimates. The built-in library is excluded, because
/// scripts cannot change it.
/// </summary>
internal sealed class LiveBytes
{
    private const int ValuesPerStep = 8;

    private readonly Stack<LuaObject> _toVisit = new();
    private readonly int _markEpoch;
    private long _bytes;
    private int _values;

    private LiveBytes(int markEpoch) => _markEpoch = markEpoch;

    public static long Count(LuaState state)
    {
        var live = new LiveBytes(++state.MarkEpoch);
        for (LuaThread? thread = state.Thread; thread is not null; thread = thread.Resumer)
            live.Add(thread);
        foreach (ref readonly TableNode node in state.Globals.HashPart)
            live.Add(node.Value); // KEYS and ARGV
        while (live._toVisit.TryPop(out LuaObject? next))
            live.Visit(next);
        state.StepsLeft -= live._values / ValuesPerStep;
        return live._bytes;
    }

    private void Add(in LuaValue value)
    {
        if (value.Object is LuaObject found)
            Add(found);
    }

    private void Add(LuaObject found)
    {
        if (found.MarkEpoch == Heap.ExemptFromAccounting || found.MarkEpoch == _markEpoch)
            return;
        found.MarkEpoch = _markEpoch;
        _values++;
        if (found is LuaString text)
            _bytes += text.Length + LuaString.OverheadBytes;
        else
            _toVisit.Push(found);
    }

    private void Visit(LuaObject found)
    {
        switch (found)
        {
            case LuaTable table:
                _bytes += table.Bytes;
                _values += table.ArrayPart.Length + table.HashPart.Length;
                foreach (ref readonly LuaValue value in table.ArrayPart)
                    Add(value);
                foreach (ref readonly TableNode node in table.HashPart)
                {
                    Add(node.Key);
                    Add(node.Value);
                }
                if (table.Metatable is { } metatable)
                    Add(metatable);
                break;
            case LuaThread thread:
                _bytes += thread.Bytes;
                _values += thread.LiveStack.Length;
                foreach (ref readonly LuaValue value in thread.LiveStack)
                    AddRegister(value);
                for (int at = 0; at < thread.Depth; at++)
                    Add((LuaValue)thread.Frames[at].Closure);
                break;
            case LuaClosure closure:
                _bytes += 64 + closure.Cells.Length * 8;
                if (closure.Prototype.MarkEpoch != Heap.ExemptFromAccounting && closure.Prototype.MarkEpoch != _markEpoch)
                {
                    closure.Prototype.MarkEpoch = _markEpoch;
                    _bytes += closure.Prototype.Bytes;
                }
                foreach (UpvalueCell cell in closure.Cells)
                    AddCell(cell);
                break;
            case NativeFunction native:
                _bytes += 128;
                Add(native.Upvalue);
                break;
        }
    }

    private void AddRegister(in LuaValue value)
    {
        if (value.Object is UpvalueCell cell)
            AddCell(cell);
        else
            Add(value);
    }

    private void AddCell(UpvalueCell? cell)
    {
        if (cell is null || cell.MarkEpoch == _markEpoch)
            return;
        cell.MarkEpoch = _markEpoch;
        _bytes += UpvalueCell.Bytes;
        Add(cell.Value);
    }
}
