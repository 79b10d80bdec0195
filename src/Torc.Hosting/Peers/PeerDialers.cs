using System.Collections.Immutable;
using Microsoft.AspNetCore.Connections;
using Torc.Node.Cluster.Control;
using Torc.Platform.Settings;
using Torc.Platform.Sockets;
using Torc.Platform.Tls;

namespace Torc.Hosting.Peers;

/// <summary>
/// Runs one dialer for each node to which the control plane wants a link. When a node is no longer wanted, its dialer
/// stops reconnecting, but an open link remains until the control plane closes it.
/// </summary>
internal sealed class PeerDialers(
    LoopTransport transport, PeerTls tls, PeerLinks links, Func<ConnectionContext, ushort?, Task<string>> serve,
    ILogger log, CancellationToken stopping)
{
    private readonly Dictionary<LinkTarget, CancellationTokenSource> _dialers = [];
    private readonly List<Task> _running = [];
    private readonly Lock _gate = new();
    private ImmutableArray<LinkTarget> _targets = [];

    /// <summary>
    /// Starts and stops dialers to match the targets. Thread-safe, and cheap if the targets have not changed.
    /// </summary>
    internal void SetTargets(ImmutableArray<LinkTarget> targets)
    {
        lock (_gate)
        {
            if (targets == _targets || stopping.IsCancellationRequested)
                return;
            _targets = targets;
            foreach (LinkTarget removed in _dialers.Keys.Except(targets).ToArray())
            {
                _dialers.Remove(removed, out CancellationTokenSource? end);
                end!.Cancel();
                end.Dispose();
            }
            foreach (LinkTarget target in targets.Where(target => !_dialers.ContainsKey(target)))
                Start(target);
            _running.RemoveAll(static task => task.IsCompleted);
        }
    }

    /// <summary>Completes when all dialers have exited after <c>stopping</c> was canceled.</summary>
    internal Task WhenStopped()
    {
        lock (_gate)
            return Task.WhenAll(_running);
    }

    private void Start(LinkTarget target)
    {
        if (!HostAndPort.TryParse(target.Address, out HostAndPort address))
            return;
        var end = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        _dialers.Add(target, end);
        var dialer = new PeerDialer(target.Node, address, transport, tls, links, serve, log);
        CancellationToken ended = end.Token;
        _running.Add(Task.Run(() => dialer.Run(ended)));
    }
}
