using Torc.Scripts.Values;

namespace Torc.Scripts.Replies;

/// <summary>
/// The field names of the tables that represent RESP types which Lua lacks, as in <c>{ok = "OK"}</c>.
/// </summary>
internal static class ReplyNames
{
    public static readonly LuaString BigNumber = LuaString.Constant("big_number");
    public static readonly LuaString Double = LuaString.Constant("double");
    public static readonly LuaString Err = LuaString.Constant("err");
    public static readonly LuaString Format = LuaString.Constant("format");
    public static readonly LuaString Map = LuaString.Constant("map");
    public static readonly LuaString Ok = LuaString.Constant("ok");
    public static readonly LuaString Set = LuaString.Constant("set");
    public static readonly LuaString String = LuaString.Constant("string");
    public static readonly LuaString Verbatim = LuaString.Constant("verbatim_string");

    /// <summary>
    /// Redis sets this field on a command's error, to show that the error statistics have already counted it.
    /// </summary>
    public static readonly LuaString IgnoreErrorStats = LuaString.Constant("ignore_error_stats_update");
}
