using System.Collections;
using Torc.Base;
using Torc.Commands.Migration;
using Torc.Core.Maps;
using Torc.Protocols.Resp;
using Torc.Server.Cli.Client;
using Torc.Server.Cli.Restore;
using Torc.Server.Cli.Terminal;
using Torc.Server.Platform.Settings;

namespace Torc.Server.Cli.Migration.Sources;

/// <summary>A running Redis or Valkey server, or all primaries of a cluster. Thread-safe.</summary>
internal sealed class RedisSource : IImportSource
{
    internal const string PasswordVariable = "SOURCE_PASSWORD";

    private const int DefaultPort = 6379;

    private readonly HostAndPort _address;
    private readonly NodeAccess _access;

    /// <summary>The members of a cluster, which can name a new primary if the first address stops answering.</summary>
    private volatile HostAndPort[] _members;

    /// <param name="url"><c>redis://[[user]:password@]host[:port]</c>, or <c>rediss://</c> for TLS.</param>
    /// <param name="tls">The certificates for TLS.</param>
    /// <param name="timeoutMs">The limit for connecting and for ordinary commands.</param>
    internal RedisSource(string url, ClientTlsOptions tls, int timeoutMs)
    {
        if (!Uri.TryCreate(url, UriKind.Absolute, out Uri? parsed) || parsed.Host.Length == 0
            || parsed.Scheme is not ("redis" or "rediss" or "valkey" or "valkeys"))
            throw new SettingException("the source must have the form redis://[[USER]:PASSWORD@]HOST[:PORT].");
        if (parsed.PathAndQuery is not ("" or "/"))
            throw new SettingException("the source URL cannot have a path or a query. To choose a database, use --db.");
        string[] login = [.. parsed.UserInfo.Split(':', 2).Select(Uri.UnescapeDataString)];
        _address = new HostAndPort(parsed.DnsSafeHost, parsed.Port > 0 ? parsed.Port : DefaultPort);
        _members = [_address];
        _access = (tls with { IsAsked = tls.IsAsked || parsed.Scheme is "rediss" or "valkeys" }).Open() with
        {
            User = login.Length == 2 ? login[0] : "",
            Password = login[^1].Length > 0 ? login[^1] : Environment.GetEnvironmentVariable(PasswordVariable) ?? "",
            TimeoutMs = timeoutMs,
        };
        Dictionary<string, string> server = Info(_address, "server");
        if (server.ContainsKey("torc_version"))
            TorcClusterId = Call(_address, "TORC.RESTORE", "TARGET")["cluster"]?.Integer;
        Shares = (server.GetValueOrDefault("redis_mode") ?? server.GetValueOrDefault("server_mode")) switch
        {
            "sentinel" => throw new MigrationException($"{_address} is a Sentinel. Use the address of the primary"),
            "cluster" when TorcClusterId is null => [.. Primaries().Select(static primary => primary.Share)],
            _ => [SlotShare.Everything],
        };
        // An import must not resume after slots have moved, so the name depends on them.
        Name = Shares[0].Slots is null ? $"{_address}" : $"{_address} (slot map {HashOfShares():x8})";
    }

    public string Name { get; }

    public bool IsFile => false;

    /// <summary>Null unless the source is itself a Torc cluster.</summary>
    internal long? TorcClusterId { get; }

    internal SlotShare[] Shares { get; }

    public void Read(string step, Action<SourceRecord> take, CancellationToken cancelled)
    {
        using var status = new StatusLine();
        long records = 0;
        foreach (SlotShare share in Shares)
        {
            using ReplicationLink link = Attach(share, cancelled);
            link.RequestSnapshot();
            link.ReadSnapshot(Take, cancelled);
        }
        Array.ForEach(Shares, share => AddressOf(share)); // A slot that moved between two snapshots may be in neither.

        void Take(SourceRecord record)
        {
            take(record);
            records++;
            if (status.IsDue)
                status.Show(step, RestoreText.Of(records, "key"));
        }
    }

    internal ReplicationLink Attach(SlotShare share, CancellationToken cancelled) =>
        new(AddressOf(share), _access, cancelled);

    /// <summary>The end of a primary's replication stream.</summary>
    internal (string ReplicationId, long Offset) PositionOf(SlotShare share)
    {
        HostAndPort primary = AddressOf(share);
        Dictionary<string, string> info = Info(primary, "replication");
        return long.TryParse(info.GetValueOrDefault("master_repl_offset"), out long offset)
            ? (info.GetValueOrDefault("master_replid") ?? Info(primary, "server")["run_id"], offset)
            : throw new MigrationException("--follow requires Redis 2.8 or later");
    }

    private uint HashOfShares() => (uint)Enumerable.Range(0, Slots.Count).Aggregate(
        0UL, (hash, slot) => StableHash.Combine(hash, (ulong)Array.FindIndex(Shares, share => share.Slots![slot])));

    private HostAndPort AddressOf(SlotShare share) => share.Slots is null
        ? _address
        : Array.Find(Primaries(), primary => primary.Share.HasSameSlots(share))?.Address ?? throw SlotShare.Resharded();

    private Primary[] Primaries()
    {
        HostAndPort[] members = _members;
        for (int index = 0; ; index++)
        {
            try
            {
                return PrimariesKnownTo(members[index]);
            }
            catch (IOException) when (index + 1 < members.Length)
            {
                // Another member knows them too.
            }
        }
    }

    private Primary[] PrimariesKnownTo(HostAndPort member)
    {
        IReadOnlyList<RespValue> ranges = Call(member, "CLUSTER", "SLOTS").Items;
        if (ranges.Sum(static range => range.Items[1].Integer - range.Items[0].Integer + 1) != Slots.Count)
            throw new IOException($"the cluster at {member} has slots without a primary");
        _members = [.. ranges.SelectMany(static range => range.Items.Skip(2)).Select(Of).Prepend(member).Distinct()];
        return [.. ranges.OrderBy(static range => range.Items[0].Integer).GroupBy(range => Of(range.Items[2]), Make)];

        HostAndPort Of(RespValue node) =>
            new(node.Items[0].Text is not ("" or "?") and var host ? host : member.Host, (int)node.Items[1].Integer);

        static Primary Make(HostAndPort address, IEnumerable<RespValue> owned)
        {
            var slots = new BitArray(Slots.Count);
            foreach (RespValue range in owned)
            {
                for (int slot = (int)range.Items[0].Integer; slot <= range.Items[1].Integer; slot++)
                    slots[slot] = true;
            }
            return new Primary(address, new SlotShare(Enumerable.Range(0, Slots.Count).First(slots.Get), slots));
        }
    }

    private Dictionary<string, string> Info(HostAndPort server, string section) => Call(server, "INFO", section).Text
        .Split("\r\n").Select(static line => line.Split(':', 2)).DistinctBy(static field => field[0])
        .ToDictionary(static field => field[0], static field => field[^1]);

    private RespValue Call(HostAndPort server, params ReadOnlySpan<string> command)
    {
        try
        {
            using NodeConnection connection = NodeConnection.OpenExactly(server, _access);
            return connection.Call(command);
        }
        catch (OtherProtocolException error)
        {
            throw new IOException($"{server} does not answer as Redis does. If it requires TLS, use rediss://", error);
        }
        catch (RefusedException error)
        {
            throw ReplicationLink.Refusal(server, error.Message);
        }
    }

    private sealed record Primary(HostAndPort Address, SlotShare Share);
}
