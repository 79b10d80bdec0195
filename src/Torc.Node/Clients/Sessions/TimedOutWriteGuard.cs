using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.Sessions;

/// <summary>
/// Refuses the commands that a connection had received behind a write that ended with TIMEOUT. That write may still
/// take effect, or never, so the later commands could overtake it. A command that the node receives after the error
/// runs as usual, because the client may have sent it in response.
/// </summary>
/// <remarks>
/// Commands such as SELECT and MULTI always run, because they decide what the commands after them mean.
/// </remarks>
internal sealed class TimedOutWriteGuard
{
    private long _lastRefusedCommandNumber, _refusedBytes;

    public static ReadOnlySpan<byte> Error =>
        "UNAVAILABLE this command did not run, because an earlier write in its pipeline timed out; read the keys of "u8
        + "that write before you retry"u8;

    /// <summary>The number of bytes that have arrived from the client but are not parsed yet.</summary>
    public long UnparsedBytes { get; set; }

    /// <param name="request">A command that has ended with TIMEOUT.</param>
    /// <param name="lastCommandNumber">The sequence number of the connection's latest command.</param>
    public void OnTimeout(Request request, long lastCommandNumber)
    {
        // With PipelineOrder.Key, the client has given up the order between commands on different keys.
        if (request.Order == PipelineOrder.Key || request.Spec.Has(CommandFlags.ReadOnly) || !UsesData(request)
            || request.Plan is { HasCommitted: true })
            return;
        _lastRefusedCommandNumber = Math.Max(_lastRefusedCommandNumber, lastCommandNumber);
        _refusedBytes = UnparsedBytes;
    }

    /// <summary>
    /// Records parsed bytes of the command that will get the given number. The command is refused if those bytes had
    /// arrived before the timeout.
    /// </summary>
    public void OnParsed(int bytes, long commandNumber)
    {
        if (_refusedBytes <= 0)
            return;
        _refusedBytes -= bytes;
        _lastRefusedCommandNumber = commandNumber;
    }

    public bool Refuses(Request request) => request.CommandSequence <= _lastRefusedCommandNumber && UsesData(request);

    /// <summary>Whether a command uses keys, writes or publishes, or runs other commands.</summary>
    private static bool UsesData(Request request) => request.Kind != CommandKind.Session && request.Spec is { } spec
        && (!spec.Keys.IsNone || spec.WritesOrPublishes || spec.IsScript || spec.Has(CommandTraits.RunsTransaction));
}
