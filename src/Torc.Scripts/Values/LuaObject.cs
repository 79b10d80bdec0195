namespace Torc.Scripts.Values;

/// <summary>The base class of heap-allocated Lua values, such as strings, tables and functions.</summary>
internal abstract class LuaObject
{
    /// <summary>
    /// A stable number that stands in for the object's address, both as a hash for table keys and in <c>tostring</c>.
    /// </summary>
    public uint Identity { get; protected init; }

    /// <summary>The name that Lua's <c>type</c> function returns.</summary>
    public abstract string TypeName { get; }

    /// <summary>The memory accounting pass that last counted this object, or <see cref="Heap.ExemptFromAccounting"/>.</summary>
    public int MarkEpoch { get; set; }
}

/// <summary>An opaque userdata value. The only instance is <c>cjson.null</c>.</summary>
internal sealed class LuaUserdata : LuaObject
{
    public static readonly LuaUserdata Null = new() { MarkEpoch = Heap.ExemptFromAccounting };

    public override string TypeName => "userdata";
}
