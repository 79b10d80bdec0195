using System.Globalization;
using System.Text;
using Torc.Node;
using Torc.Protocols.Resp;
using Torc.Tests.Node;

namespace Torc.Tests.Commands;

/// <summary>
/// Runs a golden conversation, which is a text file of commands and their expected replies.
/// Each <c>&gt; COMMAND "argument\x00"</c> line is followed by its reply, with one value per line and the elements of
/// aggregates indented. Lines that start with # are comments, and are preserved.
/// <c>@elapse ms</c> advances the clock, <c>@password word</c> (on the first line) sets a password, and
/// <c>@compatibility valkey</c> selects the Valkey dialect.
/// </summary>
internal static class Conversation
{
    private const string PasswordDirective = "@password ";

    /// <summary>
    /// Runs the commands against a new cluster, and returns the conversation with the actual replies.
    /// </summary>
    public static string Run(string text, int nodes)
    {
        string[] lines = text.Split('\n');
        string? password = lines.FirstOrDefault(
            line => line.StartsWith(PasswordDirective, StringComparison.Ordinal))?[PasswordDirective.Length..];
        NodeOptions? options = lines.Contains("@compatibility valkey") ? new() { Dialect = Dialect.Valkey } : null;
        var cluster = new LoopCluster(nodes, nodeHost: new ScriptedHost(password), options: options);
        LoopNode node = cluster[nodes - 1];
        var transcript = new StringBuilder();
        foreach (string line in lines)
        {
            bool isKept = line.Length == 0 || line[0] is '#' or '@' or '>';
            if (!isKept)
                continue;
            transcript.Append(line).Append('\n');
            if (line.StartsWith("@elapse ", StringComparison.Ordinal))
                cluster.Elapse(int.Parse(line.AsSpan(8), CultureInfo.InvariantCulture));
            if (line.StartsWith("> ", StringComparison.Ordinal))
                AppendReply(node.CallForBytes(Arguments(line[2..])), transcript);
        }
        return transcript.ToString().TrimEnd('\n') + "\n";
    }

    private static byte[][] Arguments(string line)
    {
        var arguments = new List<byte[]>();
        int at = 0;
        while (at < line.Length)
        {
            var argument = new List<byte>();
            bool quoted = line[at] == '"';
            at += quoted ? 1 : 0;
            while (at < line.Length && line[at] != (quoted ? '"' : ' '))
            {
                if (!quoted || line[at] != '\\')
                {
                    argument.Add((byte)line[at++]);
                    continue;
                }
                (byte value, int length) = Escape(line.AsSpan(at + 1));
                argument.Add(value);
                at += 1 + length;
            }
            at += quoted ? 2 : 1;
            arguments.Add([.. argument]);
        }
        return [.. arguments];
    }

    private static (byte Value, int Length) Escape(ReadOnlySpan<char> text) => text[0] switch
    {
        'n' => ((byte)'\n', 1),
        'r' => ((byte)'\r', 1),
        'x' => (byte.Parse(text.Slice(1, 2), NumberStyles.HexNumber, CultureInfo.InvariantCulture), 3),
        _ => ((byte)text[0], 1),
    };

    private static void AppendReply(byte[] reply, StringBuilder to)
    {
        ReadOnlySpan<byte> rest = reply;
        var reader = new RespReplyReader();
        while (!rest.IsEmpty)
        {
            ReplyOutcome outcome = reader.Read(ref rest, out RespValue? value, out RespError? error);
            outcome.ShouldBe(ReplyOutcome.Reply, error?.Message ?? "the reply is incomplete");
            AppendReply(value!, "", to);
        }
        if (reply.Length == 0)
            to.Append("(no reply)\n");
    }

    private static void AppendReply(RespValue value, string indent, StringBuilder to)
    {
        to.Append(indent).Append(Line(value)).Append('\n');
        foreach (RespValue item in value.Items)
            AppendReply(item, indent + "  ", to);
    }

    private static string Line(RespValue value) => value.Kind switch
    {
        RespKind.SimpleString => "+" + value.Text,
        RespKind.Error => "-" + value.Text,
        RespKind.Integer => ":" + value.Integer.ToString(CultureInfo.InvariantCulture),
        RespKind.Null => "(null)",
        RespKind.Array => $"*{value.Items.Count}",
        RespKind.Map => $"%{value.Items.Count / 2}",
        RespKind.Push => $"push {value.Items.Count}",
        RespKind.Set => $"~{value.Items.Count}",
        RespKind.Verbatim => "=" + Quoted(value.Bytes.Span),
        _ => Quoted(value.Bytes.Span),
    };

    private static string Quoted(ReadOnlySpan<byte> bytes)
    {
        var text = new StringBuilder("\"");
        foreach (byte value in bytes)
        {
            if (value is (byte)'"' or (byte)'\\')
                text.Append('\\').Append((char)value);
            else if (value is >= 0x20 and < 0x7F)
                text.Append((char)value);
            else
                text.Append(CultureInfo.InvariantCulture, $"\\x{value:x2}");
        }
        return text.Append('"').ToString();
    }
}
