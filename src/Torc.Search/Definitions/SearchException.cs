using System.Diagnostics.CodeAnalysis;
using System.Text;

namespace Torc.Search.Definitions;

/// <summary>
/// A user error in parsing or running a search command. The entry points catch it and return it as a value. The message
/// is the complete error reply for the client.
/// </summary>
public sealed class SearchException(string message) : Exception(message)
{
    private const int QuotedBytesMax = 64;

    /// <summary>Whether the command has exceeded a limit that Redis does not have.</summary>
    public bool IsLimit { get; init; }

    /// <summary>Decodes and truncates user input for use in an error message.</summary>
    public static string Quote(ReadOnlySpan<byte> text) =>
        text.Length <= QuotedBytesMax ? Encoding.UTF8.GetString(text) : Encoding.UTF8.GetString(text[..QuotedBytesMax]) + "...";

    /// <summary>Runs a parser, and converts a <see cref="SearchException"/> into an error message.</summary>
    internal static bool Try<T>(Func<T> parse, [NotNullWhen(true)] out T? parsed, [NotNullWhen(false)] out string? error)
        where T : class
    {
        bool isParsed = TryCatch(parse, out parsed, out SearchException? exception);
        error = exception?.Message;
        return isParsed;
    }

    /// <summary>Runs a parser, and returns its <see cref="SearchException"/> as a value.</summary>
    internal static bool TryCatch<T>(
        Func<T> parse, [NotNullWhen(true)] out T? parsed, [NotNullWhen(false)] out SearchException? error)
        where T : class
    {
        try
        {
            (parsed, error) = (parse(), null);
            return true;
        }
        catch (SearchException exception)
        {
            (parsed, error) = (null, exception);
            return false;
        }
    }
}
