using Torc.Scripts.Values;

namespace Torc.Scripts.Running;

/// <summary>The metamethod names and other table keys that the interpreter looks up.</summary>
internal static class MetaNames
{
    public static readonly LuaString Call = LuaString.Constant("__call");
    public static readonly LuaString Concat = LuaString.Constant("__concat");
    public static readonly LuaString Equal = LuaString.Constant("__eq");
    public static readonly LuaString Err = LuaString.Constant("err");
    public static readonly LuaString Index = LuaString.Constant("__index");
    public static readonly LuaString Less = LuaString.Constant("__lt");
    public static readonly LuaString LessEqual = LuaString.Constant("__le");
    public static readonly LuaString Metatable = LuaString.Constant("__metatable");
    public static readonly LuaString Negate = LuaString.Constant("__unm");
    public static readonly LuaString NewIndex = LuaString.Constant("__newindex");
    public static readonly LuaString ToText = LuaString.Constant("__tostring");
    public static readonly LuaString Length = LuaString.Constant("__len");

    /// <summary>The arithmetic metamethods, in opcode order.</summary>
    public static readonly LuaString[] Arithmetic =
    [
        LuaString.Constant("__add"), LuaString.Constant("__sub"), LuaString.Constant("__mul"),
        LuaString.Constant("__div"), LuaString.Constant("__mod"), LuaString.Constant("__pow"),
    ];
}
