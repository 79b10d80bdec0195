using System.Text;
using Torc.Protocols.Resp;

namespace Torc.Scripts;

/// <summary>
/// The shebang line <c>#!lua …</c>, which is optional in a script and required in a library. Its length excludes the
/// line feed, which stays with the code so that errors report the right line numbers.
/// </summary>
internal readonly record struct ScriptHeader(string Engine, string[] Options, int Length)
{
    /// <summary>
    /// Parses the header. <see cref="Length"/> is 0 if there is none. Returns false if the header has no line feed, or
    /// has unbalanced quotes.
    /// </summary>
    public static bool TryRead(ReadOnlySpan<byte> source, out ScriptHeader header)
    {
        header = new ScriptHeader("", [], 0);
        if (!source.StartsWith("#!"u8))
            return true;
        int end = source.IndexOf((byte)'\n');
        if (end < 0)
            return false;
        using var line = new CommandBuffer(); // Redis splits it as it does an inline command, quotes included
        if (!line.TryAddLine(source[..end]))
            return false;
        var words = new string[line.Count];
        for (int at = 0; at < words.Length; at++)
            words[at] = Encoding.Latin1.GetString(line[at]);
        header = new ScriptHeader(words[0], words[1..], end);
        return true;
    }
}
