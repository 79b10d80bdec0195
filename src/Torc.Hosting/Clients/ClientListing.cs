using Torc.Base;
using Torc.Node;
using Torc.Node.Clients.Sessions;
using Torc.Platform.Runtime;

namespace Torc.Hosting.Clients;

/// <summary>
/// Describes connections for CLIENT LIST. It takes no lock, because CLIENT LIST runs under the lock of its own
/// connection and two clients that list each other would deadlock. Each value is read atomically by itself.
/// </summary>
internal static class ClientListing
{
    private const long MicrosPerSecond = 1_000 * Instant.MicrosPerMs;

    internal static ClientDescription Describe(this ClientConnection client)
    {
        Session session = client.Session;
        long now = HostClock.MonotonicMicros;
        (long arrived, long free) = session.PartialCommand;
        return new ClientDescription(
            client.Id, client.Address, session.LocalAddress, session.Name,
            (now - client.OpenedMicros) / MicrosPerSecond, (now - client.ActiveMicros) / MicrosPerSecond,
            session.Keyspace, (int)session.Protocol, session.LastCommand, session.LibraryName, session.LibraryVersion,
            client.WaitingBytes, client.UnreadBytes + arrived)
        {
            Descriptor = client.Descriptor,
            User = session.Login.UserText,
            QueryFreeBytes = free,
            ArgumentBytes = arrived,
            ReplyBufferBytes = session.Output.Capacity,
            ReplyBytes = session.Output.Length,
            ReplyBytesMax = client.ReplyBytesMax,
            MemoryBytes = session.BufferBytes + arrived + free,
            NoEvict = session.NoEvict,
            NoTouch = session.NoTouch,
            IsReadOnly = session.IsReadOnly,
            Capabilities = session.FollowsRedirects ? "r" : "",
            WatchedKeyCount = session.WatchedKeyCount,
            AwaitedKeys = session.AwaitedKeys,
            TotalInputBytes = client.InputBytes,
            TotalOutputBytes = client.OutputBytes,
            TotalCommands = client.CommandsReceived + session.ScriptCommandsRun - (session.IsBlocked ? 1 : 0),
            IsBlocked = session.IsWaiting,
            QueuedCommands = session.QueuedCommands,
            IsMonitor = session.Broker.Subscriber is { IsMonitor: true },
            Channels = session.Broker.Subscriber?.Channels ?? 0,
            Patterns = session.Broker.Subscriber?.Patterns ?? 0,
            ShardChannels = session.Broker.Subscriber?.ShardChannels ?? 0,
            Tracking = session.Broker.Subscriber?.Tracking,
        };
    }
}
