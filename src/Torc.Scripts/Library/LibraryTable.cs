using Torc.Scripts.Running;
using Torc.Scripts.Values;

namespace Torc.Scripts.Library;

/// <summary>Builds a Lua table of library functions.</summary>
internal sealed class LibraryTable(LuaState state, LuaTable table)
{
    public LibraryTable(LuaState state)
        : this(state, new LuaTable(state.Heap))
    {
    }

    public LuaTable Table => table;

    public LibraryTable Add(string name, NativeBody body, Intrinsic intrinsic = Intrinsic.None, LuaValue upvalue = default)
    {
        table[LuaString.Constant(name)] = new NativeFunction(state.Heap, body, intrinsic) { Upvalue = upvalue };
        return this;
    }

    public LibraryTable Add(string name, LuaValue value)
    {
        table[LuaString.Constant(name)] = value;
        return this;
    }

    public LibraryTable Add(string name, string value) => Add(name, LuaString.Constant(value));

    /// <summary>
    /// Recursively makes a table read-only, and excludes it and its contents from the script's memory limit.
    /// </summary>
    public static void MakeReadOnly(LuaTable table)
    {
        table.IsReadOnly = true;
        table.MarkEpoch = Heap.ExemptFromAccounting;
        foreach (ref readonly TableNode node in table.HashPart)
        {
            if (node.Value.Object is LuaTable { IsReadOnly: false } inner)
                MakeReadOnly(inner);
            else if (node.Value.Object is LuaObject other)
                other.MarkEpoch = Heap.ExemptFromAccounting;
        }
        if (table.Metatable is { IsReadOnly: false } metatable)
            MakeReadOnly(metatable);
    }
}
