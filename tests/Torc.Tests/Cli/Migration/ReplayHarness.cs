using System.Text;
using Torc.Cli.Migration;
using Torc.Cli.Migration.Sources;
using Torc.Cli.Migration.Target;
using Torc.Cli.Restore;
using Torc.Commands.Migration;
using Torc.Commands.Restore.Reading;
using Torc.Protocols.Resp;
using Torc.Services.Migration;

namespace Torc.Tests.Cli.Migration;

/// <summary>
/// An import between two clusters in this process. One of them stands in for Redis, and its replication stream is the
/// list of commands that it has accepted, so an offset is a number of commands.
/// </summary>
internal sealed class ReplayHarness : IDisposable
{
    private const string Name = "old:6379", StreamId = "id";
    private const int ArgumentBytes = 1 << 19;

    private readonly List<string> _stream = [];
    private readonly ImportOptions _options;
    private readonly bool _isFile;
    private int _received;

    public ReplayHarness(bool isFile = false, bool skipsUnsupported = false, int nodes = 1)
    {
        _isFile = isFile;
        _options = new ImportOptions(ExistingKeys.Refuse, skipsUnsupported, OnlyDatabase: null);
        Target = new LoopChannel(nodes);
        Replay = NewReplay(new BulkKeyOperations(Target).BeginReplay(Name, flushes: false));
        Replay.StartAt(new Checkpoint(Name, StreamId));
    }

    public LoopChannel Source { get; } = new(nodes: 1);

    public LoopChannel Target { get; }

    public CommandReplay Replay { get; private set; }

    public ImportReport Report { get; } = new();

    public string Version { get; init; } = "8.8.0";

    public bool RefusesDump { get; init; }

    public int Dumps { get; private set; }

    public int FullCopies { get; private set; }

    public bool IsCaughtUp => Replay.Applied.Offset == _stream.Count;

    /// <summary>Runs commands on the source in database 0, and replicates them.</summary>
    public void Write(params IEnumerable<string> commands)
    {
        foreach (string command in commands)
        {
            Source.Execute(command).IsError.ShouldBeFalse(command);
            _stream.Add(command);
        }
    }

    /// <summary>Replicates only the commands that the source accepts.</summary>
    public void TryWrite(IEnumerable<string> commands) =>
        _stream.AddRange(commands.Where(command => !Source.Execute(command).IsError));

    /// <summary>Replicates commands without running them on the source.</summary>
    public void Send(params IEnumerable<string> commands) => _stream.AddRange(commands);

    public void Receive(int count = int.MaxValue)
    {
        for (; count > 0 && _received < _stream.Count; count--)
            Replay.Add([.. _stream[_received].Split(' ').Select(Encoding.UTF8.GetBytes)], ++_received);
        Replay.Flush();
    }

    /// <summary>
    /// Restarts the import from its checkpoint, or with a full sync if the checkpoint is not resumable.
    /// </summary>
    public void Restart()
    {
        Target.CallsLeft = int.MaxValue;
        Checkpoint start = Checkpoint.Read(Target, 0) ?? new Checkpoint(Name);
        Replay = NewReplay(start);
        if (!start.CanResume)
        {
            FullCopies++;
            Replay.Reset();
            foreach ((int database, SavedValue value) in ValuesOf(Source))
            {
                using var batch = CommandBatch.InDatabase(database);
                LoadCommand.Write(batch.BeginCommand(), value, ArgumentBytes);
                Target.CallOrThrow(batch);
            }
            start = new Checkpoint(Name, StreamId, _stream.Count);
        }
        Replay.StartAt(start);
        _received = (int)start.Offset;
    }

    public void ShouldMatch(string? message = null)
    {
        IsCaughtUp.ShouldBeTrue(message);
        Replay.ResumePoint.CanResume.ShouldBeTrue(message);
        Describe(Target).ShouldBe(Describe(Source), message);
    }

    public void Dispose() => Replay.Dispose();

    private static IEnumerable<(int Database, SavedValue Value)> ValuesOf(LoopChannel cluster)
    {
        var reader = new ClusterReader(cluster);
        return Enumerable.Range(0, 2).SelectMany(database => reader
            .Read(database, [.. reader.Scan(database).SelectMany(static keys => keys)])
            .Where(value => !Checkpoint.IsCheckpointKey(database, value!.Key)).Select(value => (database, value!)));
    }

    private static string[] Describe(LoopChannel cluster) => [.. ValuesOf(cluster)
        // An import postpones expiry times, so the original times are restored for the comparison.
        .Select(static entry => (entry.Database, Value: PostponedExpiry.Undo(entry.Value)))
        .Select(static entry => $"{KeyText.Of(entry.Value.Key, entry.Database)} {entry.Value.Head} "
            + ValueFingerprint.Of(entry.Value, nowMs: 0)).Order(StringComparer.Ordinal)];

    private CommandReplay NewReplay(Checkpoint start) => new(
        Target, static () => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
        ArgumentBytes, PrimarySlots.Everything, start, _options, Report,
        _isFile ? null : new SourceKeys(() => new Primary(this), new ValueLimits(ArgumentBytes, 1 << 26, 1 << 30)));

    /// <summary>
    /// A connection to the source that answers INFO like a Redis primary, with the replication ID and offset of the
    /// simulated stream.
    /// </summary>
    private sealed class Primary(ReplayHarness bench) : ICommandChannel
    {
        public RespValue[] Call(CommandBatch batch)
        {
            string info = $"redis_version:{bench.Version}\r\nmaster_replid:{StreamId}\r\n"
                + $"master_repl_offset:{bench._stream.Count}\r\n";
            string echo = $"ECHO\r\n${info.Length}\r\n{info}";
            bench.Dumps += batch.Bytes.Count("\r\nDUMP\r\n"u8);
            bench.Source.Rewrite = text => text.Replace("INFO\r\n$11\r\nreplication", echo)
                .Replace("INFO\r\n$6\r\nserver", echo).Replace("\r\nDUMP", bench.RefusesDump ? "\r\nNONE" : "\r\nDUMP");
            RespValue[] replies = bench.Source.Call(batch);
            bench.Source.Rewrite = null;
            return replies;
        }

        public void Dispose()
        {
        }
    }
}
