using System.Globalization;
using System.Text;
using Torc.Protocols.Resp;

namespace Torc.Search.Definitions;

/// <summary>
/// Reads a command's arguments in order. A missing or malformed argument causes a <see cref="SearchException"/> that
/// gives its position.
/// </summary>
internal sealed class ArgumentReader(CommandBuffer command, int first)
{
    private const int TextBytesMax = 4096;

    /// <summary>The index of the next argument.</summary>
    public int Position { get; private set; } = first;

    public bool AtEnd => Position >= command.Count;

    public ReadOnlySpan<byte> Peek => AtEnd ? default : command[Position];

    /// <summary>The number of arguments that have not been read.</summary>
    public int Remaining => command.Count - Position;

    /// <summary>Whether the next argument equals the word, ignoring case.</summary>
    public bool IsAt(string word) => !AtEnd && Ascii.EqualsIgnoreCase(command[Position], word);

    /// <summary>Consumes the next argument if it equals the word, ignoring case.</summary>
    public bool Take(string word)
    {
        if (!IsAt(word))
            return false;
        Position++;
        return true;
    }

    public void Expect(string word)
    {
        if (!Take(word))
            throw Expected(word);
    }

    public ReadOnlySpan<byte> Bytes(string description) => AtEnd ? throw Expected(description) : command[Position++];

    /// <summary>Reads a name or another short string.</summary>
    public string Text(string description) => Peek.Length > TextBytesMax
        ? throw new SearchException(Expected($"{description} of at most {TextBytesMax} bytes").Message)
        {
            IsLimit = true,
        }
        : Encoding.UTF8.GetString(Bytes(description));

    public long Integer(string description, long min, long max)
    {
        if (!long.TryParse(Peek, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long value) || value < min || value > max)
            throw Expected($"{description}, an integer from {min} to {max}");
        Position++;
        return value;
    }

    public double Number(string description)
    {
        if (!RespDouble.TryParse(Peek, out double value) || double.IsNaN(value))
            throw Expected($"{description}, a number");
        Position++;
        return value;
    }

    public double Number(string description, double min, double max) =>
        RespDouble.TryParse(Peek, out double value) && value >= min && value <= max ? Number(description) : throw Expected($"{description}, a number from {min} to {max}");

    /// <summary>Reads a count, and checks that at least that many arguments follow.</summary>
    public int ReadCount(string description) => (int)Integer($"the count of {description}", 0, Math.Max(0, command.Count - Position - 1));

    /// <summary>Reads an enum member by its name, ignoring case.</summary>
    public T ReadEnum<T>(string description)
        where T : struct, Enum
    {
        foreach (T value in Enum.GetValues<T>())
        {
            if (Take(value.ToString()))
                return value;
        }
        throw Expected($"{description}: {string.Join(", ", Enum.GetNames<T>()).ToUpperInvariant()}");
    }

    public SearchException UnknownArgumentError() => new($"ERR Unknown argument `{SearchException.Quote(Peek)}` at position {Position}");

    public SearchException Expected(string description) =>
        new($"ERR Bad arguments at position {Position}: expected {description}, found {(AtEnd ? "the end" : $"`{SearchException.Quote(Peek)}`")}");
}
