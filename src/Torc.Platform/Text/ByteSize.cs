using System.Globalization;

namespace Torc.Platform.Text;

/// <summary>Formats a number of bytes in human-readable form, for example <c>1.5 GiB</c>.</summary>
internal static class ByteSize
{
    internal static string Format(long value)
    {
        string[] units = ["B", "KiB", "MiB", "GiB", "TiB"];
        double amount = value;
        int unit = 0;
        for (; amount >= 1024 && unit < units.Length - 1; unit++)
            amount /= 1024;
        return unit == 0 ? $"{value} B" : string.Create(CultureInfo.InvariantCulture, $"{amount:0.0} {units[unit]}");
    }
}
