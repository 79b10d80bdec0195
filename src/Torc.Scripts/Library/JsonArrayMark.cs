using Torc.Scripts.Values;

namespace Torc.Scripts.Library;

/// <summary>The metatable that makes <c>cjson</c> encode a table as an array, even if the table is empty.</summary>
internal static class JsonArrayMark
{
    private static readonly LuaString Field = LuaString.Constant("__is_cjson_array");

    public static LuaTable Create(Heap heap) => new(heap) { [Field] = true, IsReadOnly = true };

    public static bool IsSetOn(LuaTable table) => table.Metatable is { } metatable && metatable[Field].IsTrue;
}
