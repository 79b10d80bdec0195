using System.Text;
using Torc.Protocols.Resp;

namespace Torc.Hosting.Clients;

/// <summary>
/// Answers the Redis commands of a <see cref="LoadingClient"/>. Some commands change the meaning of later ones, which a
/// client may send without having read the error. Those later commands must not run when the node becomes ready.
/// </summary>
/// <param name="isClusterClient">A cluster client gets CLUSTERDOWN, which makes it try another node.</param>
internal sealed class LoadingReplies(bool isClusterClient)
{
    private bool _lacksWatch, _lacksDatabase, _lacksLevels;

    public static byte[] Loading { get; } = [.. "-LOADING Torc is loading its data; try again soon\r\n"u8];

    /// <summary>
    /// Whether a MULTI is open. As in Redis, MULTI is accepted during loading. The commands in it are refused, even if
    /// the node becomes ready before EXEC.
    /// </summary>
    public bool IsInTransaction { get; private set; }

    /// <summary>
    /// The client has asked for a database, consistency level or WATCH that it did not get, so the connection must be
    /// closed instead of served. Clients set a new connection up again.
    /// </summary>
    public bool MustReconnect => _lacksWatch || _lacksDatabase || _lacksLevels;

    private static ReadOnlySpan<byte> Down => "-CLUSTERDOWN Torc is loading its data; try again soon\r\n"u8;

    public ReadOnlySpan<byte> Answer(CommandBuffer command)
    {
        if (Is(command, "MULTI"u8) && command.Count == 1 && !IsInTransaction)
        {
            IsInTransaction = true;
            return "+OK\r\n"u8;
        }
        if (IsInTransaction && (Is(command, "EXEC"u8) || Is(command, "DISCARD"u8)))
        {
            IsInTransaction = _lacksWatch = false;
            return Is(command, "DISCARD"u8)
                ? "+OK\r\n"u8
                : "-EXECABORT Transaction discarded because of previous errors.\r\n"u8;
        }
        if (Is(command, "RESET"u8))
            IsInTransaction = _lacksWatch = _lacksDatabase = _lacksLevels = false;
        else if (!IsInTransaction)
            NoteState(command);
        return isClusterClient && !Is(command, "CLUSTER"u8) ? Down : Loading;
    }

    private void NoteState(CommandBuffer command)
    {
        if (Is(command, "WATCH"u8) || Is(command, "UNWATCH"u8))
            _lacksWatch = command.Count > 1;
        else if (Is(command, "SELECT"u8) && command.Count == 2)
            _lacksDatabase = !command[1].SequenceEqual("0"u8);
        else if (Is(command, "TORC.CONSISTENCY"u8))
            _lacksLevels |= command.Count > 1;
    }

    private static bool Is(CommandBuffer command, ReadOnlySpan<byte> name) =>
        command.Count > 0 && Ascii.EqualsIgnoreCase(command[0], name);
}
