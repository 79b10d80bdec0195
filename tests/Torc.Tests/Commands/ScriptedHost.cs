using System.Text;
using Torc.Node;
using Torc.Node.Clients.Sessions;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Paging;

namespace Torc.Tests.Commands;

/// <summary>
/// A fake server process with fixed statistics, two clients, a few settings and an optional password.
/// </summary>
internal sealed class ScriptedHost(string? password) : INodeHost
{
    private static readonly PagingFigures Paged = new()
    {
        StoredBytes = 9_000,
        CacheBytes = 600,
        CacheHits = 30,
        CacheMisses = 10,
        Faults = 4,
        WrittenBytes = 500,
        EditedBytes = 200,
    };

    public ProcessDescription Process { get; } =
        new("1.2.3", 4711, 6379, 90_061, 64 << 20, 16 << 20, 4, 1.5, 0.25, "Test", "/etc/torc.conf", "/usr/bin/torc");

    public TrafficDescription Traffic { get; } = new(3, 1, 2, 100, 42, 1000, 2000, [new CommandStatistics("get", 4, 10, 1, 2)]);

    public StorageDescription Storage { get; } = new("memory", "always", 5, 6, 700, 800, 900, 4, 0, 7, 0, false, 0)
    {
        Paging = Paged,
        RemoteDataCenters = [new("dc2", 1_234_567, 89)],
    };

    public IReadOnlyList<ClientDescription> Clients { get; } =
    [
        new(1, "127.0.0.1:1", "127.0.0.1:2", "me", 10, 0, 0, 2, "client|list", "redis-py", "5.0", 0, 0),
        new(7, "127.0.0.1:77", "127.0.0.1:2", "", 20, 5, 3, 3, "get", "", "", 12, 34),
    ];

    private readonly Dictionary<string, string> _configuration = new()
    {
        ["save"] = "",
        ["appendonly"] = "no",
        ["maxclients"] = "100",
        ["databases"] = "16",
    };

    public IReadOnlyDictionary<string, string> Configuration => _configuration;

    /// <summary>Accepts any value for a known setting. <c>requirepass</c> sets the password.</summary>
    public string? Configure(IReadOnlyList<KeyValuePair<string, string>> changes)
    {
        foreach ((string name, string value) in changes)
        {
            if (name == "requirepass")
                Passwords = value.Length == 0 ? [] : [Encoding.UTF8.GetBytes(value)];
            else if (!_configuration.ContainsKey(name))
                return $"CONFIG SET does not know {name}";
            else
                _configuration[name] = value;
        }
        return null;
    }

    public string? RewriteConfiguration() => "there is no file";

    public IReadOnlyList<byte[]> Passwords { get; private set; } = password is null ? [] : [Encoding.UTF8.GetBytes(password)];

    public List<long> Killed { get; } = [];

    public Session? FindSession(long clientId) => null;

    public bool Unblock(long clientId, bool withError) => false;

    public bool Kill(long clientId)
    {
        Killed.Add(clientId);
        return true;
    }

    public string? StopReason { get; private set; }

    public void Stop(string reason) => StopReason = reason;

    public List<OperatorRequest> RequestedChanges { get; } = [];

    public long LastChangeRequested => RequestedChanges.Count;

    public long RequestChange(OperatorRequest wish)
    {
        RequestedChanges.Add(wish);
        return RequestedChanges.Count;
    }

    public void ResetStatistics()
    {
    }
}
