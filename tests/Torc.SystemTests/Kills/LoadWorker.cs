using System.Globalization;
using System.Net.Sockets;
using Torc.Protocols.Resp;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Kills;

/// <summary>
/// A background client of one node, which reconnects whenever it loses its connection. Each batch writes new and
/// existing keys of this worker, and reads some of its acknowledged keys. The worker records the outcome of every
/// write, for verification after it has stopped.
/// </summary>
internal sealed class LoadWorker
{
    private const int NewKeysPerBatch = 20;
    private const int OldKeysPerBatch = 6;
    private const int ReadsPerBatch = 4;
    private const int PauseMs = 20;
    private const int KeysMax = 4_000_000;

    /// <summary>The errors that guarantee that nothing was written.</summary>
    private static readonly string[] Refusals = ["UNAVAILABLE", "LOADING", "BUSY", "STALEMAP"];

    private readonly string _name;
    private readonly TorcNode _node;
    private readonly LoadTotals _totals;
    private readonly Random _random;
    private readonly Thread _thread;
    private readonly List<int> _batch = [];
    private KeyRecord[] _records = new KeyRecord[1024];
    private volatile bool _stop;

    internal LoadWorker(int number, TorcNode node, LoadTotals totals, int seed)
    {
        _name = string.Create(CultureInfo.InvariantCulture, $"kill:{number}:");
        _node = node;
        _totals = totals;
        _random = new Random(seed + number);
        _thread = new Thread(Run) { IsBackground = true, Name = _name };
    }

    internal const int WritesPerBatch = NewKeysPerBatch + OldKeysPerBatch;

    /// <summary>The maximum number of keys. Once it is reached, the worker only overwrites existing keys.</summary>
    internal int NewKeysMax { get; init; } = KeysMax;

    /// <summary>The pause between batches.</summary>
    internal int BatchPauseMs { get; init; }

    /// <summary>The connection's pipeline order, or null for the default.</summary>
    internal string? PipelineOrder { get; init; }

    internal int Keys { get; private set; }

    internal void Start() => _thread.Start();

    internal void Stop()
    {
        _stop = true;
        _thread.Join();
    }

    internal string Key(int index) => string.Create(CultureInfo.InvariantCulture, $"{_name}{index}");

    /// <summary>
    /// Returns null if <paramref name="value"/> is a valid result of reading the key, and otherwise describes the
    /// violation.
    /// </summary>
    internal string? Validate(int index, string? value) => _records[index].Validate(Key(index), value);

    private void Run()
    {
        RespClient? client = null;
        try
        {
            while (!_stop)
            {
                try
                {
                    client ??= Connect();
                    RunBatch(client);
                }
                catch (Exception error) when (error is SocketException or IOException)
                {
                    client?.Dispose();
                    client = null;
                    Thread.Sleep(PauseMs);
                }
            }
        }
        catch (Exception error)
        {
            _totals.Report($"worker {_name} failed: {error}");
        }
        finally
        {
            client?.Dispose();
        }
    }

    /// <summary>
    /// Connects, and checks that the node accepts commands. A node that is still loading its data accepts the
    /// connection, replies with an error, and closes it.
    /// </summary>
    private RespClient Connect()
    {
        RespClient client = _node.Connect();
        if (!RespClient.IsError(client.Call("EXISTS", _name)))
        {
            if (PipelineOrder is not null)
                client.Text("TORC.CONSISTENCY", "PIPELINE-ORDER", PipelineOrder).ShouldBe("OK");
            return client;
        }
        client.Dispose();
        throw new IOException("not ready");
    }

    private void RunBatch(RespClient client)
    {
        int oldKeys = Keys;
        HashSet<int> reads = Pick(oldKeys, ReadsPerBatch, static record => record is { IsAcknowledged: true, IsPending: false });
        foreach (int index in reads)
            client.Append("GET", Key(index));
        _batch.Clear();
        foreach (int index in Pick(
            oldKeys, OldKeysPerBatch, static record => record is { IsAcknowledged: true, MayBeWritten: true }))
            AppendWrite(client, index);
        for (int count = 0; count < NewKeysPerBatch && Keys < NewKeysMax; count++)
            AppendWrite(client, NewKey());
        int acknowledged = 0, refused = 0, readsDone = 0;
        try
        {
            client.Flush();
            foreach (int index in reads)
                readsDone += CheckRead(index, client.ReadReply()) ? 1 : 0;
            foreach (int index in _batch)
            {
                LoadWriteOutcome outcome = OutcomeOf(client.ReadReply());
                _records[index].Finish(outcome);
                acknowledged += outcome == LoadWriteOutcome.Acknowledged ? 1 : 0;
                refused += outcome == LoadWriteOutcome.Refused ? 1 : 0;
            }
        }
        finally
        {
            // A write that got no reply stays pending in its key's record.
            _totals.AddBatch(acknowledged, refused, _batch.Count - acknowledged - refused, readsDone);
        }
        if (acknowledged == 0 || BatchPauseMs > 0)
            Thread.Sleep(Math.Max(BatchPauseMs, acknowledged == 0 ? PauseMs : 0));
    }

    private void AppendWrite(RespClient client, int index)
    {
        int write = _records[index].Begin();
        string key = Key(index);
        client.Append("SET", key, KeyRecord.Value(key, write));
        _batch.Add(index);
    }

    private int NewKey()
    {
        if (Keys == _records.Length)
            Array.Resize(ref _records, Keys * 2);
        return Keys++;
    }

    /// <summary>Picks up to <paramref name="count"/> distinct random keys that match the predicate.</summary>
    private HashSet<int> Pick(int keys, int count, Func<KeyRecord, bool> predicate)
    {
        var picked = new HashSet<int>();
        for (int tries = 0; keys > 0 && tries < count; tries++)
        {
            int index = _random.Next(keys);
            if (predicate(_records[index]))
                picked.Add(index);
        }
        return picked;
    }

    /// <summary>Verifies the reply to a read. Returns false for an error reply, which is ignored.</summary>
    private bool CheckRead(int index, RespValue reply)
    {
        if (RespClient.IsError(reply))
            return false;
        if (Validate(index, RespClient.TextOf(reply)) is { } problem && !_totals.MayReadOldValues)
            _totals.Report($"read under load through node {_node.Id}: {problem}");
        return true;
    }

    private LoadWriteOutcome OutcomeOf(RespValue reply)
    {
        string text = RespClient.TextOf(reply) ?? "";
        if (!RespClient.IsError(reply) && text == "OK")
            return LoadWriteOutcome.Acknowledged;
        if (Array.Exists(Refusals, word => text.StartsWith(word, StringComparison.Ordinal)))
            return LoadWriteOutcome.Refused;
        if (!text.StartsWith("TIMEOUT", StringComparison.Ordinal))
            _totals.Report($"node {_node.Id} answered a SET with: {text}");
        return LoadWriteOutcome.Unknown;
    }
}
