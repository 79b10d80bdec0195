using Torc.Base;
using Torc.Platform.Disks;
using Torc.Platform.Settings;

namespace Torc.Platform.Runtime;

/// <summary>
/// Divides the process's file descriptors among their uses, so that no use can starve another. The runtime's files come
/// first, then the storage log, peers and HTTP. Clients get the rest.
/// </summary>
/// <param name="Limit">The process's hard limit on open files, to which .NET raises the soft limit at startup.</param>
/// <param name="Files">The initial share for log files. If the log needs more, fewer clients are accepted.</param>
/// <param name="Peers">
/// The share for incoming peer connections, including unauthenticated ones. The same number is reserved for outgoing
/// ones.
/// </param>
/// <param name="Http">Connections to the HTTP port.</param>
/// <param name="Clients">Client connections.</param>
internal sealed record DescriptorBudget(long Limit, int Files, int Peers, int Http, int Clients)
{
    /// <summary>The lowest open file limit with which a node starts.</summary>
    internal const int LimitMin = 384;

    /// <summary>
    /// Descriptors for clients over the connection limit, which get an error and a graceful close. Any further clients
    /// get the error and are closed immediately.
    /// </summary>
    internal const int RejectionSlots = 16;

    /// <summary>
    /// Descriptors for the process itself: two for each assembly, including those loaded lazily, plus the event loops,
    /// listening sockets and log output.
    /// </summary>
    private const int RuntimeMax = 240;

    private const int PeersMax = 2_048;
    private const int HttpMax = 256;
    private const int FilesMax = 65_536;

    /// <summary>Returns the budget for this process's open file limit, which portable mode cannot read.</summary>
    /// <exception cref="SettingException">The limit is too low for a node.</exception>
    internal static DescriptorBudget OfProcess() => ForLimit(PortableMode.IsOn ? long.MaxValue : Libc.OpenFilesMax());

    internal static DescriptorBudget ForLimit(long limit)
    {
        if (limit < LimitMin)
            throw new SettingException(
                $"the open file limit is {limit}, but a node needs at least {LimitMin}, plus one for each client. "
                + "Raise it with ulimit -n 65536, or with LimitNOFILE=65536 in a systemd unit.");
        long rest = limit - RuntimeMax - RejectionSlots;
        int files = (int)Math.Min(rest / 8, FilesMax);
        int peers = (int)Math.Min(rest / 16, PeersMax);
        int http = (int)Math.Min(rest / 32, HttpMax);
        long clients = rest - files - 2 * peers - 2 * http;
        return new DescriptorBudget(limit, files, peers, http, (int)Math.Min(clients, int.MaxValue / 2));
    }

    /// <summary>
    /// Returns the client limit, given the number of open log files. Half of the log's share is always kept free for
    /// files that it opens later.
    /// </summary>
    internal int ClientsMaxWith(int openFiles)
    {
        long others = RuntimeMax + RejectionSlots + 2 * Peers + 2 * Http;
        return (int)Math.Clamp(Limit - others - Math.Max(Files, openFiles + Files / 2), 1, Clients);
    }
}
