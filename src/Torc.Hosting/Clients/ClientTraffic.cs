namespace Torc.Hosting.Clients;

/// <summary>Counters of client traffic.</summary>
/// <param name="Received">The number of connections received.</param>
/// <param name="Rejected">The number of connections refused.</param>
/// <param name="Commands">The number of commands processed.</param>
/// <param name="InputBytes">The bytes read from clients.</param>
/// <param name="OutputBytes">The bytes written to clients.</param>
/// <param name="Reads">The number of reads from connections.</param>
/// <param name="Writes">The number of writes to connections.</param>
internal sealed record ClientTraffic(long Received, long Rejected, long Commands, long InputBytes, long OutputBytes, long Reads, long Writes)
{
    internal static readonly ClientTraffic None = new(0, 0, 0, 0, 0, 0, 0);

    internal static ClientTraffic Of(ClientConnection client) =>
        new(0, 0, client.CommandsReceived, client.InputBytes, client.OutputBytes, client.Reads, client.Writes);

    public static ClientTraffic operator +(ClientTraffic left, ClientTraffic right) => new(
        left.Received + right.Received, left.Rejected + right.Rejected, left.Commands + right.Commands, left.InputBytes + right.InputBytes,
        left.OutputBytes + right.OutputBytes, left.Reads + right.Reads, left.Writes + right.Writes);

    public static ClientTraffic operator -(ClientTraffic left, ClientTraffic right) => new(
        left.Received - right.Received, left.Rejected - right.Rejected, left.Commands - right.Commands, left.InputBytes - right.InputBytes,
        left.OutputBytes - right.OutputBytes, left.Reads - right.Reads, left.Writes - right.Writes);
}
