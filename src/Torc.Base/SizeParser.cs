using System.Globalization;

namespace Torc.Base;

/// <summary>Parses sizes with the units of Redis's settings, such as <c>10mb</c>.</summary>
public static class SizeParser
{
    private static readonly (string Suffix, long Factor)[] Suffixes =
    [
        ("kib", 1L << 10), ("mib", 1L << 20), ("gib", 1L << 30), ("tib", 1L << 40),
        ("kb", 1L << 10), ("mb", 1L << 20), ("gb", 1L << 30), ("tb", 1L << 40),
        ("k", 1_000), ("m", 1_000_000), ("g", 1_000_000_000), ("b", 1),
    ];

    public static bool TryParse(string text, out long bytes)
    {
        string lower = text.Trim().ToLowerInvariant();
        long factor = 1;
        foreach ((string suffix, long suffixFactor) in Suffixes)
        {
            if (!lower.EndsWith(suffix, StringComparison.Ordinal))
                continue;
            lower = lower[..^suffix.Length].TrimEnd();
            factor = suffixFactor;
            break;
        }
        bool isValid = long.TryParse(lower, NumberStyles.None, CultureInfo.InvariantCulture, out bytes)
            && bytes <= long.MaxValue / factor;
        bytes = isValid ? bytes * factor : 0;
        return isValid;
    }
}
