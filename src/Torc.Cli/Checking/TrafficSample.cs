using System.Diagnostics;
using Torc.Cli.Client;
using Torc.Protocols.Resp;
using Torc.Services.Migration;

namespace Torc.Cli.Checking;

/// <summary>
/// Records a short stretch of a server's traffic. MONITOR slows the server down, and Redis buffers without limit what
/// a monitor has not read, so the lines are only collected here, and examined after the connection is closed.
/// </summary>
internal static class TrafficSample
{
    internal const int CommandsMax = 100_000, BytesMax = 64 << 20;

    /// <summary>Allows a line of any size that the sample has room for.</summary>
    internal static RespReplyLimits Limits { get; } = new() { LineBytesMax = BytesMax };

    internal static List<string> Record(
        NodeConnection connection, TimeSpan duration, Findings findings, CancellationToken cancelled)
    {
        List<string> lines = [];
        using var monitor = new CommandBatch();
        connection.Socket.Send(monitor.Add("MONITOR").Bytes);
        if (connection.Socket.Read() is { IsError: true } refusal)
        {
            ServerCheck.ReportRefusal(findings, "MONITOR", refusal);
            return lines;
        }
        using CancellationTokenRegistration interruption = cancelled.Register(connection.Dispose);
        long start = Stopwatch.GetTimestamp(), bytes = 0;
        try
        {
            while (lines.Count < CommandsMax && bytes < BytesMax
                && (int)(duration - Stopwatch.GetElapsedTime(start)).TotalMilliseconds is > 0 and int remainingMs)
            {
                connection.Socket.ReplyTimeoutMs = remainingMs;
                lines.Add(connection.Socket.Read().Text);
                bytes += lines[^1].Length;
            }
        }
        catch (NoResponseException)
        {
            // The time is up.
        }
        catch (Exception error) when (error is IOException or ObjectDisposedException)
        {
            cancelled.ThrowIfCancellationRequested();
            findings.Add(Rules.Incomplete, "MONITOR", "The sample of the traffic ended early, because a command was "
                + "too long for it or the connection was closed. Record the traffic in a file.");
        }
        return lines;
    }
}
