using System.Globalization;
using Torc.Search.Rows;

namespace Torc.Sql.Values;

/// <summary>Numbers as PostgreSQL rounds and shows them. A numeric that is not whole is a double, of which 15 digits count.</summary>
internal static class Numbers
{
    /// <summary>From here on a double has no digits behind its point that count.</summary>
    private const double FractionsEnd = 1e15;

    private const double TinyMax = 1e-12;

    public static double Real(object number) => number is long whole ? whole : (double)number;

    public static object Numeric(double number) => double.IsInteger(number) && Math.Abs(number) <= Cell.ExactMax ? (long)number : (object)number;

    /// <summary>To so many digits behind the point, or before it.</summary>
    public static object Round(object number, long digits, MidpointRounding mode = MidpointRounding.AwayFromZero)
    {
        if (number is long ? digits >= 0 : digits > SqlType.ScaleMax || !(Math.Abs((double)number) < (digits >= 0 ? FractionsEnd : long.MaxValue)))
            return number;
        decimal exact = number is long whole ? whole : (decimal)(double)number;
        if (digits >= 0)
            return Numeric(double.Parse(Math.Round(exact, (int)digits, mode).ToString(CultureInfo.InvariantCulture), CultureInfo.InvariantCulture));
        decimal unit = (decimal)Math.Pow(10, Math.Min(-digits, SqlType.ScaleMax));
        return Numeric((double)(Math.Round(exact / unit, mode) * unit));
    }

    /// <summary>A number as a value of a type of numbers.</summary>
    /// <param name="isReal">It is of a floating type, whose halves go to the even neighbour.</param>
    public static object Fit(object number, SqlType type, bool isReal = false)
    {
        switch (type.Family)
        {
            case Family.Integer:
                long bound = type.Size == 8 ? long.MaxValue : type.Size == 2 ? short.MaxValue : type.Oid == SqlType.Int4.Oid ? int.MaxValue : uint.MaxValue;
                object whole = number is double real && isReal ? Numeric(Math.Round(real, MidpointRounding.ToEven)) : Round(number, 0);
                whole = whole is double large && Math.Abs(large) < long.MaxValue ? (long)Math.Round(large) : whole;
                return whole is long fitting && fitting <= bound && fitting >= -bound - 1 ? whole : throw OutOfRange(type);
            case Family.Numeric:
                object rounded = type.Scale is int scale ? Round(number, scale) : number is double other ? Numeric(other) : number;
                return type.Length == 0 || Math.Abs(Real(rounded)) < Math.Pow(10, type.Length - type.Scale!.Value) ? rounded : throw new SqlException(SqlState.OutOfRange, $"numeric field overflow: it does not fit {type}");
            default:
                double kept = type.Size == 4 ? (float)Real(number) : Real(number);
                return double.IsFinite(kept) || !double.IsFinite(Real(number)) ? kept : throw OutOfRange(type);
        }
    }

    /// <summary>Null when the text is no number.</summary>
    public static object? Parse(string text) =>
        long.TryParse(text, NumberStyles.Integer, CultureInfo.InvariantCulture, out long whole) ? whole
        : !double.TryParse(text.Trim().ToLowerInvariant() is "inf" or "-inf" or "+inf" ? text.Trim() + "inity" : text, NumberStyles.Float, CultureInfo.InvariantCulture, out double real) ? null
        : double.IsNaN(real) ? throw SqlException.NotSupported("NaN")
        : double.IsInfinity(real) && text.AsSpan().ContainsAnyInRange('0', '9') ? throw new SqlException(SqlState.OutOfRange, $"{SqlException.Quote(text)} is out of range")
        : (object)real;

    public static string Format(object number, SqlType type)
    {
        if (type.Family == Family.Integer)
            return ((long)Fit(number, type)).ToString(CultureInfo.InvariantCulture);
        if (!double.IsFinite(Real(number)))
            return Real(number) > 0 ? "Infinity" : "-Infinity";
        if (type.Family == Family.Real)
            return type.Size == 4 ? Floating(((float)Real(number)).ToString("R", CultureInfo.InvariantCulture), 6) : Floating(Real(number).ToString("R", CultureInfo.InvariantCulture), 15);
        if (number is double real && Math.Abs(real) is >= FractionsEnd or < TinyMax && (type.Scale is null || Math.Abs(real) >= FractionsEnd))
            return Padded(Plain(real.ToString("R", CultureInfo.InvariantCulture)), type.Scale ?? 0);
        decimal exact = number is long whole ? whole : (decimal)(double)number;
        return exact.ToString(type.Scale is int scale ? $"F{scale}" : "0.############################", CultureInfo.InvariantCulture);
    }

    public static SqlException OutOfRange(SqlType type) => new(SqlState.OutOfRange, $"{type.Title} out of range");

    private static string Padded(string plain, int scale) => scale == 0 ? plain : plain.Split('.') switch
    {
        [var whole, var fraction] => $"{whole}.{fraction.PadRight(scale, '0')}",
        _ => $"{plain}.{new string('0', scale)}",
    };

    /// <summary>The shortest digits, with an exponent from a size on.</summary>
    private static string Floating(string shortest, int exponentFrom)
    {
        (string sign, string digits, int exponent) = Split(shortest);
        return exponent >= -4 && exponent < exponentFrom ? Plain(shortest) : $"{sign}{digits[0]}{(digits.Length > 1 ? "." : "")}{digits[1..]}e{exponent:+00;-00}";
    }

    private static string Plain(string shortest)
    {
        (string sign, string digits, int exponent) = Split(shortest);
        return sign + (exponent < 0 ? $"0.{new string('0', -exponent - 1)}{digits}" : digits.Length > exponent + 1 ? digits.Insert(exponent + 1, ".") : digits.PadRight(exponent + 1, '0'));
    }

    /// <summary>The exponent is that of the first digit.</summary>
    private static (string Sign, string Digits, int Exponent) Split(string shortest)
    {
        string[] parts = shortest.TrimStart('-').Split('E'), sides = parts[0].Split('.');
        string all = string.Concat(sides), digits = all.TrimStart('0');
        int exponent = (parts.Length > 1 ? int.Parse(parts[1], CultureInfo.InvariantCulture) : 0) + sides[0].Length - 1 - (all.Length - digits.Length);
        return digits.Length == 0 ? ("", "0", 0) : (shortest[0] == '-' ? "-" : "", digits.TrimEnd('0'), exponent);
    }
}
