using System.IO.Pipelines;

namespace Torc.Platform.Sockets;

/// <summary>
/// Closes a connection without losing its final message. Closing a socket that has unread input sends a TCP reset,
/// which can make the other side discard data. This class therefore shuts down the output, and discards input until the
/// other side closes or a time or size limit is reached.
/// </summary>
internal static class LingeringClose
{
    private const long UnreadBytesMax = 256L << 20;
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Whether an exception from a read or a write means that the connection has closed.</summary>
    internal static bool IsDisconnect(Exception error) => error is IOException or OperationCanceledException or InvalidOperationException;

    /// <summary>
    /// Sends a final message to a rejected connection that has had no other output, and then closes it.
    /// </summary>
    internal static async Task Close(IDuplexPipe connection, byte[] message)
    {
        try
        {
            await connection.Output.WriteAsync(message);
            await Close(connection);
        }
        catch (Exception error) when (error is IOException or OperationCanceledException)
        {
            // The client has already disconnected.
        }
    }

    /// <summary>Shuts down the output and drains the input. All output must have been flushed.</summary>
    internal static async Task Close(IDuplexPipe connection)
    {
        await connection.Output.CompleteAsync();
        using var timeout = new CancellationTokenSource(DrainTimeout);
        try
        {
            for (long unread = 0; unread < UnreadBytesMax;)
            {
                ReadResult read = await connection.Input.ReadAsync(timeout.Token);
                unread += read.Buffer.Length;
                connection.Input.AdvanceTo(read.Buffer.End);
                if (read.IsCompleted)
                    return;
            }
        }
        catch (Exception error) when (IsDisconnect(error))
        {
            // The client disconnected, or the timeout expired.
        }
    }
}
