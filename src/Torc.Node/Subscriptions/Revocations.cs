using Torc.Node.Access;
using Torc.Node.Commands;
using Torc.Node.Sessions;

namespace Torc.Node.Subscriptions;

/// <summary>
/// Ends connections whose user is deleted, and subscribers who have lost the right to a channel. A session sees such a change with its next command, but these send none.
/// The broker looks before each turn, so nothing that is published after the change reaches them.
/// </summary>
internal sealed class Revocations(TorcNode node, Broker broker)
{
    private UsersInForce? _users;

    public void Look()
    {
        UsersInForce? before = _users;
        UsersInForce users = _users = node.Access.Users;
        if (before is null || before == users)
            return;
        foreach (Subscriber subscriber in broker.Topics.All.SelectMany(static topic => topic.Subscribers).Distinct().ToArray())
            Review(subscriber);
        if (before.Table.All.All(user => users.Follow(user, before.IsProvisional) is not null))
            return;
        foreach (ClientDescription client in node.Surroundings.Clients)
        {
            if (node.Surroundings.FindSession(client.Id) is { Login.IsChangingUsers: false } session && session.Login.Following(users) is null)
                node.Surroundings.Kill(client.Id);
        }
    }

    /// <summary>Also for a new subscription, which may have been admitted under earlier rules.</summary>
    public void Review(Subscriber subscriber, IEnumerable<Topic>? topics = null)
    {
        Session session = subscriber.Session;
        if (session.Login.Following(_users!) is { } user && (user.MayAll || (topics ?? subscriber.Topics).All(topic => user.MayListen(topic.Kind, topic.Name))))
            return;
        foreach (Topic topic in subscriber.Topics.ToArray())
            broker.Part(subscriber, topic);
        node.Surroundings.Kill(session.Id);
    }
}
