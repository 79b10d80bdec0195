namespace Torc.Scripts.Values;

/// <summary>Arithmetic and integer conversions with the same results as Lua's C implementation.</summary>
internal static class LuaArithmetic
{
    public const int Add = 0, Subtract = 1, Multiply = 2, Divide = 3, Modulo = 4, Power = 5;

    public static double Compute(int operation, double left, double right) => operation switch
    {
        Add => left + right,
        Subtract => left - right,
        Multiply => left * right,
        Divide => left / right,
        Modulo => Mod(left, right),
        _ => Math.Pow(left, right),
    };

    /// <summary>Lua's modulo, whose result has the sign of the divisor.</summary>
    public static double Mod(double left, double right) => left - Math.Floor(left / right) * right;

    /// <summary>
    /// Truncates like a C cast on x86-64, where NaN and out-of-range values become the minimum integer.
    /// </summary>
    public static long ToInt64(double value) => value is >= -9.2233720368547758E18 and < 9.2233720368547758E18 ? (long)value : long.MinValue;

    /// <inheritdoc cref="ToInt64"/>
    public static int ToInt32(double value) => value is > -2147483649.0 and < 2147483648.0 ? (int)value : int.MinValue;
}
