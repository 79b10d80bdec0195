using System.Globalization;
using Torc.Protocols.Resp;
using Torc.Search.Definitions;

namespace Torc.Search.Hybrid;

/// <summary>
/// Reads a counted list of names and values in FT.HYBRID, such as the <c>4 K 10 EF_RUNTIME 50</c> after <c>KNN</c>.
/// After each name, the caller reads one value.
/// </summary>
internal sealed class OptionGroup
{
    private readonly ArgumentReader _arguments;
    private readonly string _clause;
    private readonly string[] _names;
    private readonly List<string> _given = [];
    private readonly int _end;

    /// <summary>Reads the count.</summary>
    public OptionGroup(ArgumentReader arguments, string clause, params string[] names)
    {
        _arguments = arguments;
        _clause = clause;
        _names = names;
        if (arguments.AtEnd)
            throw new SearchException($"ERR Missing argument count for {clause}");
        int count = TryReadCount(arguments, clause)
            ?? throw new SearchException($"ERR Invalid argument count: expected an unsigned integer after {clause}");
        if (count == 0 || count % 2 != 0)
        {
            throw new SearchException(
                $"ERR Invalid argument count: {count} (must be a positive even number for key/value pairs)");
        }
        _end = arguments.Position + count;
    }

    /// <summary>Reads a count, and checks that so many arguments follow. Returns null if there is no number.</summary>
    public static int? TryReadCount(ArgumentReader arguments, string clause)
    {
        if (!int.TryParse(arguments.Peek, NumberStyles.None, CultureInfo.InvariantCulture, out int count))
            return null;
        arguments.Bytes("a count");
        return count <= arguments.Remaining
            ? count
            : throw new SearchException(
                $"ERR Not enough arguments in {clause}, specified {count} but provided only {arguments.Remaining}");
    }

    public static SearchException UnknownArgumentError(ArgumentReader arguments, string clause) =>
        new($"ERR Unknown argument `{SearchException.Quote(arguments.Peek)}` in {clause}");

    /// <summary>Reads the next name, or returns null at the end of the list.</summary>
    public string? Next()
    {
        if (_arguments.Position >= _end)
            return null;
        string name = Array.Find(_names, _arguments.Take) ?? throw UnknownArgumentError(_arguments, _clause);
        if (Has(name))
            throw new SearchException($"ERR Duplicate {name} argument");
        _given.Add(name);
        return name;
    }

    public bool Has(string name) => _given.Contains(name);

    public void Require(string name)
    {
        if (!Has(name))
            throw new SearchException($"ERR Missing required argument {name}");
    }

    /// <summary>Reads a positive integer. Values beyond 32 bits are clamped, because no index is that large.</summary>
    public int PositiveInteger()
    {
        if (!long.TryParse(_arguments.Peek, NumberStyles.None, CultureInfo.InvariantCulture, out long value)
            || value < 1)
            throw InvalidValueError("a positive integer");
        _arguments.Bytes("a number");
        return (int)Math.Min(value, int.MaxValue);
    }

    public double Number(double min, double max, string expected = "a finite number") =>
        RespDouble.TryParse(_arguments.Peek, out double value) && value >= min && value <= max
            ? _arguments.Number(expected)
            : throw InvalidValueError(expected);

    private SearchException InvalidValueError(string expected) =>
        new($"ERR Invalid {_given[^1]} value `{SearchException.Quote(_arguments.Peek)}`: expected {expected}");
}
