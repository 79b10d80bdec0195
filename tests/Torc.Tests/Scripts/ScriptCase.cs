using System.Text;

namespace Torc.Tests.Scripts;

/// <summary>
/// A script and redis-server's reply to it. The files in <c>testdata/scripts</c> have this format:
/// <code>
/// > return redis.call('GET', KEYS[1])    an EVAL; 3> over RESP3, L> a FUNCTION LOAD, F> an FCALL by name
/// . end                                  a continuation line of the script
/// @ 1 name                               the number of keys, followed by the keys and arguments
/// ! "GET" "name"                         a command that the script runs,
/// = $3\r\nada\r\n                        and its reply
/// $3\r\nada\r\n                          the reply to the client
/// </code>
/// </summary>
internal sealed class ScriptCase
{
    /// <summary>
    /// How the script is run: empty for EVAL, <c>3</c> for EVAL over RESP3, <c>L</c> for FUNCTION LOAD, or <c>F</c> for
    /// FCALL.
    /// </summary>
    public required string Kind { get; init; }

    public required string Source { get; init; }

    public string Arguments { get; set; } = "0";

    public List<(string Command, string Reply)> Commands { get; } = [];

    public string Reply { get; set; } = "";

    public static List<ScriptCase> Read(string path)
    {
        var cases = new List<ScriptCase>();
        string command = "";
        foreach (string line in File.ReadAllLines(path, Encoding.Latin1))
        {
            int mark = line.IndexOf("> ", StringComparison.Ordinal);
            if (line.StartsWith("# ", StringComparison.Ordinal) || line.Length == 0)
                continue;
            if (mark is 0 or 1 && line[0] is '>' or '3' or 'L' or 'F')
                cases.Add(new ScriptCase { Kind = line[..mark], Source = line[(mark + 2)..] });
            else if (line.StartsWith(". ", StringComparison.Ordinal))
                cases[^1] = new ScriptCase { Kind = cases[^1].Kind, Source = $"{cases[^1].Source}\n{line[2..]}" };
            else if (line.StartsWith("@ ", StringComparison.Ordinal))
                cases[^1].Arguments = line[2..];
            else if (line.StartsWith("! ", StringComparison.Ordinal))
                command = line[2..];
            else if (line.StartsWith("= ", StringComparison.Ordinal))
                cases[^1].Commands.Add((command, line[2..]));
            else
                cases[^1].Reply = line;
        }
        return cases;
    }

    public string Write()
    {
        var text = new StringBuilder($"{Kind}> {Source.Replace("\n", "\n. ", StringComparison.Ordinal)}\n");
        if (Arguments != "0")
            text.Append($"@ {Arguments}\n");
        foreach ((string command, string reply) in Commands)
            text.Append($"! {command}\n= {reply}\n");
        return text.Append($"{Reply}\n\n").ToString();
    }

    /// <summary>Escapes bytes as one line of printable ASCII.</summary>
    public static string Escape(ReadOnlySpan<byte> bytes)
    {
        var text = new StringBuilder();
        foreach (byte value in bytes)
        {
            text.Append(value switch
            {
                (byte)'\r' => "\\r",
                (byte)'\n' => "\\n",
                (byte)'\\' => "\\\\",
                >= 32 and < 127 => ((char)value).ToString(),
                _ => $"\\x{value:x2}",
            });
        }
        return text.ToString();
    }

    public static byte[] Unescape(string text)
    {
        var bytes = new List<byte>();
        for (int at = 0; at < text.Length; at++)
        {
            if (text[at] != '\\')
            {
                bytes.Add((byte)text[at]);
                continue;
            }
            char kind = text[++at];
            bytes.Add(kind switch
            {
                'r' => (byte)'\r',
                'n' => (byte)'\n',
                'x' => Convert.ToByte(text.Substring(at + 1, 2), 16),
                _ => (byte)kind
            });
            at += kind == 'x' ? 2 : 0;
        }
        return [.. bytes];
    }
}
