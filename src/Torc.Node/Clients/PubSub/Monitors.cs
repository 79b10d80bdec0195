using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.PubSub;

/// <summary>
/// The connections that have sent MONITOR. Sessions format their commands (<see cref="MonitorLine"/>) only while there
/// is at least one.
/// </summary>
internal sealed class Monitors(Broker broker)
{
    private readonly List<Subscriber> _all = [];
    private CommandSpec? _command; // MONITOR itself, for checking a monitor's permissions
    private bool _isActive;

    /// <summary>Whether any connection is monitoring. Thread-safe.</summary>
    public bool IsActive => Volatile.Read(ref _isActive);

    public void Add(Request request)
    {
        if (Broker.SubscriberOf(request) is not { } subscriber)
            return;
        broker.BeginReply().Ok();
        broker.EndReply(request);
        if (subscriber.IsMonitor)
            return;
        subscriber.IsMonitor = true;
        _command = request.Spec;
        _all.Add(subscriber);
        Volatile.Write(ref _isActive, true);
    }

    public void Leave(Subscriber subscriber)
    {
        _all.Remove(subscriber);
        Volatile.Write(ref _isActive, _all.Count > 0);
    }

    public void Show(int database, ReadOnlySpan<byte> line)
    {
        int start = broker.Outbox.ReplyBytes.Length;
        broker.Outbox.ReplyBytes.SimpleString(line);
        foreach (Subscriber monitor in _all)
        {
            if (broker.Revocations.MayMonitor(monitor, _command!, database))
                broker.Push(monitor, start..broker.Outbox.ReplyBytes.Length);
        }
    }
}
