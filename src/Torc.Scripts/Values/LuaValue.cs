using System.Runtime.CompilerServices;

namespace Torc.Scripts.Values;

/// <summary>
/// A Lua value in 16 bytes: a reference and a double. For a number or a boolean, the reference is a sentinel that
/// serves as a type tag.
/// </summary>
internal struct LuaValue
{
    private static readonly TypeTag NumberTag = new();
    private static readonly TypeTag TrueTag = new();
    private static readonly TypeTag FalseTag = new();

    /// <summary>The heap object or the type tag, or null for nil.</summary>
    public readonly object? Object;

    private double _number;

    public LuaValue(double number)
    {
        Object = NumberTag;
        _number = number;
    }

    public LuaValue(bool value) => Object = value ? TrueTag : FalseTag;

    /// <summary>A string, table, function, coroutine or opaque value; null is nil.</summary>
    public LuaValue(object? value) => Object = value;

    public static LuaValue Nil => default;

    /// <summary>The numeric value, which is valid only if <see cref="IsNumber"/> is true.</summary>
    public readonly double Number => _number;

    public readonly bool IsNil => Object is null;

    public readonly bool IsNumber => ReferenceEquals(Object, NumberTag);

    public readonly bool IsBoolean => ReferenceEquals(Object, TrueTag) || ReferenceEquals(Object, FalseTag);

    /// <summary>Whether the value is truthy, as all values except nil and false are.</summary>
    public readonly bool IsTrue => Object is not null && !ReferenceEquals(Object, FalseTag);

    public readonly LuaString? Text => Object as LuaString;

    public readonly LuaTable? Table => Object as LuaTable;

    public readonly string TypeName => Object is LuaObject value ? value.TypeName : IsNumber ? "number" : IsNil ? "nil" : "boolean";

    public static implicit operator LuaValue(double number) => new(number);

    public static implicit operator LuaValue(bool value) => new(value);

    public static implicit operator LuaValue(LuaObject? value) => new(value);

    /// <summary>
    /// Stores a number in a slot. If the slot already has a number, this skips the GC write barrier, which is most of
    /// the cost.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void SetNumber(ref LuaValue slot, double number)
    {
        if (slot.IsNumber)
            slot._number = number;
        else
            slot = new LuaValue(number);
    }

    /// <summary>Equality without metamethods.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static bool RawEquals(in LuaValue left, in LuaValue right)
    {
        if (ReferenceEquals(left.Object, right.Object))
            return !left.IsNumber || left.Number == right.Number;
        return left.Object is LuaString leftText && right.Object is LuaString rightText && leftText.ContentEquals(rightText);
    }

    private sealed class TypeTag;
}
