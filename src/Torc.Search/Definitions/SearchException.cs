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

    /// <summary>Decodes and truncates user input for use in an error message.</summary>
    public static string Quote(ReadOnlySpan<byte> text) =>
        text.Length <= QuotedBytesMax ? Encoding.UTF8.GetString(text) : Encoding.UTF8.GetString(text[..QuotedBytesMax]) + "...";

    /// <summary>Runs a parser, and converts a <see cref="SearchException"/> into an error result.</summary>
    internal static bool Try<T>(Func<T> parse, [NotNullWhen(true)] out T? parsed, [NotNullWhen(false)] out string? error)
        where T : class
    {
        try
        {
            (parsed, error) = (parse(), null);
            return true;
        }
        catch (SearchException exception)
        {
            (parsed, error) = (null, exception.Message);
            return false;
        }
    }
}
