using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Torc.Sql.Values;

namespace Torc.Sql.Functions;

/// <summary><c>to_char</c> of a number, for templates of digits, group separators and a decimal point.</summary>
internal static partial class NumberTemplate
{
    private const int TemplateLengthMax = 200, RealDigitsMax = 15;

    public static string Format(object number, string template)
    {
        Match parts = template.Length <= TemplateLengthMax ? TemplateRegex().Match(template) : Match.Empty;
        string wholePattern = parts.Groups["whole"].Value, fractionPattern = parts.Groups["fraction"].Value;
        if (!parts.Success)
        {
            throw SqlException.NotSupported($"the number format {SqlException.Quote(template)}",
                hint: "Use FM, 9, 0, a comma or G, and a point or D, optionally after $ or before %.");
        }
        // PostgreSQL's FM (fill mode) prefix suppresses padding.
        bool isPadded = !parts.Groups["fm"].Success, hasPoint = parts.Groups["fraction"].Success;
        string rounded = Rounded(number, fractionPattern.Length);
        string[] sides = rounded.TrimStart('-').Split('.');
        int places = wholePattern.Count(char.IsAsciiDigit);
        string whole = sides[0] == "0" && hasPoint ? "" : sides[0], fraction = hasPoint ? sides[1] : "";
        if (whole.Length > places)
        {
            whole = new string('#', places);
            fraction = new string('#', fraction.Length);
        }
        if (!isPadded)
            fraction = fraction.TrimEnd('0').PadRight(fractionPattern.LastIndexOf('0') + 1, '0');
        whole = whole.Length + fraction.Length == 0 ? "0" : whole;
        string text = (rounded[0] == '-' ? "-" : "") + Grouped(whole, wholePattern);
        return parts.Groups["before"].Value + (isPadded ? text.PadLeft(wholePattern.Length + 1) : text)
            + (hasPoint ? "." + fraction : "") + parts.Groups["after"].Value;
    }

    private static string Rounded(object number, int scale)
    {
        if (number is not double real)
            return Decimals.Of(number).Round(scale).ToString();
        string text = real.ToString($"F{scale}", CultureInfo.InvariantCulture);
        return double.IsFinite(real) && text.Count(char.IsAsciiDigit) <= RealDigitsMax ? text
            : throw SqlException.NotSupported($"formatting more than {RealDigitsMax} digits of a floating-point number",
                hint: "Cast the number to numeric.");
    }

    /// <summary>
    /// Inserts group separators and leading zeros. Fills the pattern from the right until the digits are used up and
    /// the pattern's leftmost 0 has been reached.
    /// </summary>
    private static string Grouped(string digits, string pattern)
    {
        var text = new StringBuilder();
        int left = digits.Length, firstZero = pattern.IndexOf('0', StringComparison.Ordinal);
        for (int at = pattern.Length - 1; at >= 0 && (left > 0 || (firstZero >= 0 && at >= firstZero)); at--)
            text.Insert(0, !char.IsAsciiDigit(pattern[at]) ? ',' : left > 0 ? digits[--left] : '0');
        return text.ToString();
    }

    [GeneratedRegex(
        @"^(?<fm>FM)?(?<before>\$?)(?<whole>[90]+(?:[,G][90]+)*)(?:[.D](?<fraction>[90]+))?(?<after>\x20?%)?\z",
        RegexOptions.IgnoreCase)]
    private static partial Regex TemplateRegex();
}
