using Torc.Node;
using Torc.Node.Clients.Sessions;
using Torc.Node.Cluster.Control;
using Torc.Node.Cluster.Links;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Sentinel;

/// <summary>An event for the subscribers of the Sentinel port.</summary>
/// <param name="Channel">For example, +switch-master.</param>
/// <param name="Format">Builds the message, which can depend on the address that the client connected to.</param>
public sealed record SentinelEvent(string Channel, Func<Session, string> Format);

/// <summary>
/// The state behind a node's Sentinel port. Replies and events come from the same snapshot, so a subscriber that was
/// given a master always gets an event when that master is replaced.
/// </summary>
/// <param name="node">The local node.</param>
/// <param name="masterNames">The names under which clients can ask for the master.</param>
/// <param name="requiresLogin">Whether clients must authenticate as they do on the client port.</param>
/// <param name="spreadsMasters">Whether the names lead to different nodes.</param>
public sealed class SentinelService(
    TorcNode node, IReadOnlyList<string> masterNames, bool requiresLogin, bool spreadsMasters)
{
    private volatile SentinelTopology _topology = SentinelTopology.None;
    private ClusterView? _view;
    private SentinelTopology _announced = SentinelTopology.None; // the last snapshot that had masters

    /// <summary>False while the node is not a member, or reaches too few nodes to name a master.</summary>
    public bool HasMaster => _topology.HasMasters;

    internal IReadOnlyList<string> MasterNames => masterNames;

    internal bool RequiresLogin => requiresLogin;

    internal SentinelTopology Topology => _topology;

    internal IReadOnlyDictionary<string, CommandSpec> Commands { get; } = SentinelPortCommands.Build(node.Commands);

    /// <summary>Makes a new session a Sentinel connection. Call it before the session receives input.</summary>
    public void Attach(Session session) => session.Lookup.PortCommands = new SentinelClient(this, session);

    /// <summary>Takes a new snapshot, and returns the events to publish. Call it from one thread.</summary>
    public IReadOnlyList<SentinelEvent> Tick()
    {
        ClusterView view = node.View;
        if (view == _view)
            return [];
        _view = view;
        _topology = SentinelTopology.Of(view, masterNames, spreadsMasters, id => InfoOf(view, id));
        if (!_topology.HasMasters)
            return [];
        SentinelEvent[] events = [.. masterNames.SelectMany(name => Changes(name, _announced, _topology))];
        _announced = _topology;
        return events;
    }

    private static IEnumerable<SentinelEvent> Changes(string name, SentinelTopology before, SentinelTopology after)
    {
        SentinelInstance master = after.Masters[name];
        if (before.Masters.TryGetValue(name, out SentinelInstance? old) && old != master)
            yield return new("+switch-master", to => $"{name} {Address(old, to)} {Address(master, to)}");
        foreach (SentinelInstance added in after.OtherSentinels.Except(before.OtherSentinels))
            yield return new("+sentinel", to => $"sentinel {added.Id} {Locate(added, to)}");
        foreach (SentinelInstance added in after.ReplicasOf(name).Except(before.ReplicasOf(name)))
            yield return new("+slave", to => $"slave {added.NameFor(to)} {Locate(added, to)}");
        foreach (SentinelInstance lost in before.ReplicasOf(name).Except(after.ReplicaPorts))
            yield return new("+sdown", to => $"slave {lost.NameFor(to)} {Locate(lost, to)}");

        string Locate(SentinelInstance instance, Session to) =>
            $"{Address(instance, to)} @ {name} {Address(master, to)}";
    }

    private SentinelInfo? InfoOf(ClusterView view, ushort id) =>
        id == view.Self ? node.Identity.Sentinel : node.SentinelPeers[id];

    private static string Address(SentinelInstance instance, Session to) => $"{instance.HostFor(to)} {instance.Port}";
}
