using System.Text;
using System.Text.RegularExpressions;

namespace Torc.Cli.Checking;

/// <summary>Removes a command's arguments from its error, because errors often repeat the offending value.</summary>
internal static partial class RedactedError
{
    private const string Hidden = "…";
    private const int LengthMax = 300, ComparedLetters = 8;

    /// <summary>
    /// Hides quotations, and words that are or begin like a word of an argument. An argument in capitals stays where
    /// the error is about an option, since the option's name is what the user needs to know.
    /// </summary>
    internal static string Of(string error, byte[][] arguments)
    {
        string[] texts = [.. arguments.Skip(1).Select(Encoding.UTF8.GetString)];
        if (FoundOption().Match(error) is { Success: true } found && texts.Contains(found.Groups[1].Value))
            return Of(error[..found.Index], arguments) + found.Value;
        HashSet<string> starts = new(StringComparer.OrdinalIgnoreCase);
        foreach (string text in texts)
        {
            foreach (ValueMatch word in Word().EnumerateMatches(text))
                starts.Add(text.Substring(word.Index, Math.Min(word.Length, ComparedLetters)));
        }
        bool namesOption = AboutOption().IsMatch(error);
        string redacted = QuotationOrWord().Replace(error, match =>
        {
            string bare = match.Value.Trim('\'', '"', '`');
            if (namesOption && OptionName().IsMatch(bare) && texts.Contains(bare))
                return match.Value;
            return bare != match.Value || starts.Contains(bare[..Math.Min(bare.Length, ComparedLetters)])
                ? Hidden
                : match.Value;
        });
        return redacted[..Math.Min(redacted.Length, LengthMax)];
    }

    [GeneratedRegex(@"[\p{L}\p{N}_]+")]
    private static partial Regex Word();

    /// <summary>A quotation extends to the last quote, because the quoted argument may contain quotes itself.</summary>
    [GeneratedRegex("""(?<![\p{L}\p{N}])['"`](.*['"`]|.*)|[\p{L}\p{N}_]+""", RegexOptions.Singleline)]
    private static partial Regex QuotationOrWord();

    [GeneratedRegex("^[A-Z][A-Z_]{1,23}$")]
    private static partial Regex OptionName();

    [GeneratedRegex(", found `([A-Z][A-Z_]{1,23})`$")]
    private static partial Regex FoundOption();

    [GeneratedRegex("unknown|unsupported|not support", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex AboutOption();
}
