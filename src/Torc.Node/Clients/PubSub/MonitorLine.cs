using System.Globalization;
using System.Text;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Notifications;

namespace Torc.Node.Clients.PubSub;

/// <summary>
/// Formats a command for MONITOR as Redis does: <c>1339518083.107412 [0 127.0.0.1:60866] "keys" "*"</c>. For a command
/// that a script calls, <c>lua</c> replaces the address.
/// </summary>
internal static class MonitorLine
{
    /// <summary>
    /// Reports a command that is starting. As in Redis, administrative commands are not shown. EXEC is reported later,
    /// after the commands that it runs.
    /// </summary>
    public static void OnStart(Session session, Request request)
    {
        CommandSpec spec = request.Spec;
        if (!spec.Has(CommandFlags.Admin) && !spec.Has(CommandTraits.RunsTransaction))
            Write(session.Broker.EventWriter(), session, request);
    }

    /// <summary>
    /// Appends the command's line, wrapped in a <see cref="KeyEventRecord"/> because it reaches the pub/sub broker by
    /// the same path as keyspace notifications.
    /// </summary>
    public static void Write(ByteWriter to, Session session, Request request, bool isFromScript = false)
    {
        using var line = new ByteWriter();
        long wallMs = session.Now.WallMs;
        Text(line, $"{wallMs / 1_000}.{wallMs % 1_000:000}000 [{request.Keyspace} {(isFromScript ? "lua" : session.Address)}]");
        for (int i = 0; i < request.Arguments.Count; i++)
        {
            line.Write(" \""u8);
            if (request.Spec.IsSecret?.Invoke(request.Arguments, i) == true)
                line.Write("(redacted)"u8);
            else
                Escape(line, request.Arguments[i]);
            line.WriteByte((byte)'"');
        }
        KeyEventRecord.Write(to, KeyEventRecord.ForMonitors, request.Keyspace, line.Written);
    }

    private static void Escape(ByteWriter to, ReadOnlySpan<byte> argument)
    {
        foreach (byte value in argument)
        {
            int letter = "\n\r\t\a\b\"\\"u8.IndexOf(value);
            if (letter >= 0)
                to.Write([(byte)'\\', "nrtab\"\\"u8[letter]]);
            else if (value is >= 0x20 and < 0x7F)
                to.WriteByte(value);
            else
                Text(to, $"\\x{value:x2}");
        }
    }

    private static void Text(ByteWriter to, FormattableString text) =>
        to.Write(Encoding.UTF8.GetBytes(text.ToString(CultureInfo.InvariantCulture)));
}
