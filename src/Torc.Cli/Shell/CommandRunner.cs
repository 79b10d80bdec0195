using System.Text;
using Torc.Base;
using Torc.Cli.Terminal;
using Torc.Platform.Text;
using Torc.Protocols.Resp;

namespace Torc.Cli.Shell;

/// <summary>
/// Thrown when a reply cannot be written to the output, for example because the disk is full or the pipe is closed.
/// </summary>
internal sealed class ReplyOutputException(string message) : IOException(message);

/// <summary>Runs one command at a time and prints the server's replies.</summary>
/// <param name="link">The connection to the server.</param>
/// <param name="style">How replies are shown.</param>
/// <param name="output">Receives the formatted replies.</param>
internal sealed class CommandRunner(ServerLink link, ReplyStyle style, Stream output)
{
    /// <summary>
    /// Commands that reply with human-readable text. As in redis-cli, their line breaks are printed instead of escaped.
    /// </summary>
    private static readonly string[] Reports =
    [
        "info", "lolwut", "client list", "client info", "cluster nodes", "cluster info", "memory doctor",
        "memory malloc-stats", "latency doctor", "latency graph"
    ];

    /// <summary>Commands after which the server keeps sending messages.</summary>
    private static readonly string[] Streams = ["subscribe", "psubscribe", "ssubscribe", "monitor"];

    /// <summary>
    /// Whether the last command started a stream of messages, as SUBSCRIBE does. A disconnect in this state does not
    /// lose a command's reply.
    /// </summary>
    internal bool IsStreamingMessages { get; private set; }

    /// <summary>
    /// Runs a command, prints its reply, and returns the exit code. Throws <see cref="NoConnectionException"/>,
    /// <see cref="LostReplyException"/> or <see cref="ReplyOutputException"/> on an I/O failure.
    /// </summary>
    internal int Run(CommandBuffer command)
    {
        string name = Word(command, 0);
        bool isReport = Reports.Contains(name) || Reports.Contains($"{name} {Word(command, 1)}");
        IsStreamingMessages = false;
        RespValue reply = link.Call(command, push => Show(push, isReport: false));
        Show(reply, isReport);
        IsStreamingMessages = !reply.IsError && Streams.Contains(name);
        while (IsStreamingMessages)
            Show(Listen(), isReport: false);
        return reply.IsError ? ExitCode.Failed : ExitCode.Done;
    }

    /// <summary>Prints every key that a full SCAN iteration returns, and returns the exit code.</summary>
    internal int Scan(string? pattern, int? count)
    {
        string[] match = pattern is null ? [] : ["MATCH", pattern];
        string[] batch = count is null ? [] : ["COUNT", $"{count}"];
        using var command = new CommandBuffer();
        string cursor = "0";
        do
        {
            command.Clear();
            foreach (string word in (string[])["SCAN", cursor, .. match, .. batch])
                command.Add(Encoding.UTF8.GetBytes(word));
            RespValue reply = link.Call(command, static _ => { });
            if (reply.Items is not [RespValue next, RespValue keys])
            {
                Show(reply, isReport: false);
                return ExitCode.Failed;
            }
            foreach (RespValue key in keys.Items)
                Show(key, isReport: false);
            cursor = next.Text;
        }
        while (cursor != "0");
        return ExitCode.Done;
    }

    private RespValue Listen()
    {
        try
        {
            return link.Listen();
        }
        catch (IOException error)
        {
            link.Close();
            throw new LostReplyException(error.Message);
        }
    }

    private void Show(RespValue reply, bool isReport)
    {
        using var text = new ByteWriter();
        ReplyText.Write(text, reply, style, isReport);
        try
        {
            output.Write(text.Written);
            output.Flush();
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw new ReplyOutputException(error.Message);
        }
    }

    private static string Word(CommandBuffer command, int index) => index < command.Count ? Encoding.UTF8.GetString(command[index]).ToLowerInvariant() : "";
}
