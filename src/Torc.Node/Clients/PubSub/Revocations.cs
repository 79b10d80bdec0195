using Torc.Node.Clients.Access;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.PubSub;

/// <summary>
/// Closes the connections of deleted users, and of subscribers that have lost the permission for a channel. It also
/// keeps the notifications and MONITOR lines of a database from the users who may not use that database.
/// </summary>
/// <remarks>
/// A session notices such a change with its next command, but these clients may never send one. The
/// <see cref="Broker"/> therefore checks before each batch of inputs, so nothing that is published after the change
/// reaches them.
/// </remarks>
internal sealed class Revocations(TorcNode node, Broker broker, Tracker tracker)
{
    private EffectiveUsers? _users;

    public void Refresh()
    {
        EffectiveUsers? before = _users;
        EffectiveUsers users = _users = node.Access.Users;
        if (before is null || before == users)
            return;
        foreach (Subscriber subscriber in broker.Topics.All.SelectMany(static topic => topic.Subscribers).Distinct().ToArray())
            CloseIfUnauthorized(subscriber);
        if (users.Table.HasDatabaseRules)
            CloseRestrictedTrackers(users);
        // Stop if all logins are still valid. Users are provisional until the node has the cluster's configuration.
        if (before.Table.All.All(user => users.FindCurrent(user, before.IsProvisional) is not null))
            return;
        foreach (ClientDescription client in node.Host.Clients)
        {
            // A client that is running an ACL change must get its reply, even if it has deleted its own user.
            if (node.Host.FindSession(client.Id) is { Login.IsChangingUsers: false } session
                && session.Login.FindUserIn(users) is null)
                node.Host.Kill(client.Id);
        }
    }

    /// <summary>
    /// Closes a subscriber's connection if its user may no longer use the topics. New subscriptions are checked too,
    /// because they may have been admitted under earlier rules.
    /// </summary>
    public void CloseIfUnauthorized(Subscriber subscriber, IEnumerable<Topic>? topics = null)
    {
        Session session = subscriber.Session;
        if (session.Login.FindUserIn(_users!) is { } user
            && (user.IsUnrestricted
            || (topics ?? subscriber.Topics).All(topic => user.MaySubscribe(topic.Kind, topic.Name))))
            return;
        foreach (Topic topic in subscriber.Topics.ToArray())
            broker.RemoveSubscription(subscriber, topic);
        node.Host.Kill(session.Id);
    }

    /// <summary>Whether a subscriber may receive a message on a channel that matches one of its topics.</summary>
    public bool MayReceive(Subscriber subscriber, Topic topic, ReadOnlySpan<byte> channel) =>
        !_users!.Table.HasDatabaseRules || KeyNotifications.DatabaseOf(channel) is not { } database
        || subscriber.Session.Login.FindUserIn(_users)?.MaySubscribe(topic.Kind, topic.Name, database) == true;

    /// <summary>Whether a report may show a channel, whose name can contain a key of another database.</summary>
    public bool MayList(Request call, ReadOnlySpan<byte> channel) =>
        _users?.Table.HasDatabaseRules != true || KeyNotifications.DatabaseOf(channel) is not { } database
        || call.Session!.Login.FindUserIn(_users)?.MayUseDatabaseWith(call.Spec, database) == true;

    /// <summary>Whether a monitor may see the commands that run in a database.</summary>
    public bool MayMonitor(Subscriber monitor, CommandSpec command, int database) => !_users!.Table.HasDatabaseRules
        || (monitor.Session.Login.FindUserIn(_users) is { } user
            && (!user.HasDatabaseRules || user.MayUseDatabaseWith(command, database)));

    /// <summary>
    /// Closes the connections that track prefixes and have lost a database, because invalidations name the keys of all
    /// databases.
    /// </summary>
    private void CloseRestrictedTrackers(EffectiveUsers users)
    {
        foreach (Subscriber client in tracker.BroadcastClients())
        {
            if (client.Session.Login.FindUserIn(users) is not { MayUseAllDatabases: false })
                continue;
            tracker.End(client);
            node.Host.Kill(client.Session.Id);
        }
    }
}
