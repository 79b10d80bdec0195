using System.Diagnostics.CodeAnalysis;
using System.Text;

namespace Torc.Search.Definitions;

/// <summary>
/// A refusal on its way out of a parser or a run, where it becomes a value. The message is the whole error for the client.
/// </summary>
public sealed class SearchException(string message) : Exception(message)
{
    private const int QuotedBytesMax = 64;

    /// <summary>A user's text as an error shows it: short, whatever its length.</summary>
    public static string Quote(ReadOnlySpan<byte> text) =>
        text.Length <= QuotedBytesMax ? Encoding.UTF8.GetString(text) : Encoding.UTF8.GetString(text[..QuotedBytesMax]) + "...";

    /// <summary>Runs a parser, and gives its refusal as a value.</summary>
    internal static bool Try<T>(Func<T> parse, [NotNullWhen(true)] out T? parsed, [NotNullWhen(false)] out string? error)
        where T : class
    {
        try
        {
            (parsed, error) = (parse(), null);
            return true;
        }
        catch (SearchException refusal)
        {
            (parsed, error) = (null, refusal.Message);
            return false;
        }
    }
}
