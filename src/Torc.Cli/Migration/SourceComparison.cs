using Torc.Base;
using Torc.Cli.Migration.Sources;
using Torc.Cli.Migration.Target;
using Torc.Cli.Restore;
using Torc.Commands.Migration;
using Torc.Commands.Restore.Reading;
using Torc.Core.Rows;
using Torc.Platform.Runtime;
using Torc.Platform.Settings;
using Torc.Services.Migration;

namespace Torc.Cli.Migration;

/// <summary>Compares a snapshot with the cluster, and changes neither.</summary>
internal sealed class SourceComparison : IDisposable
{
    /// <summary>
    /// The maximum number of printed differences of each kind, so that one frequent kind cannot hide the others.
    /// </summary>
    private const int ShownMax = 20;

    private readonly FailoverChannel _cluster;
    private readonly ClusterReader _reader;
    private readonly KeyBatcher _batcher;
    private readonly ImportOptions _options;
    private readonly ExpiryDrift? _drift;
    private readonly ImportReport _report;
    private readonly bool _isExpirySuspended;

    /// <summary>The hashes of the source's key names, which reveal the keys that only the cluster has.</summary>
    private readonly HashSet<ulong> _names = [];

    private readonly HashSet<byte[]> _functions = new(BytesComparer.Instance);
    private readonly Dictionary<string, long> _differences = [];
    private long _compared;

    internal SourceComparison(TargetCluster target, ImportOptions options, ExpiryDrift? drift, ImportReport report)
    {
        _cluster = new FailoverChannel(target);
        _reader = new ClusterReader(_cluster);
        _batcher = new KeyBatcher(
            options, target.Limits, Compare, static key => Console.Error.WriteLine($"torc: skipped {key}."));
        _options = options;
        _drift = drift;
        _report = report;
        _isExpirySuspended = UnfinishedImport.Read(_cluster) is not null;
    }

    /// <summary>A key that expires before this time may be gone on one side only, because the clocks differ.</summary>
    private static long HorizonMs => HostClock.Now.WallMs + ExpiryDrift.ClockSkewMs;

    /// <summary>Prints the differences and a summary, and returns whether both sides are equal.</summary>
    internal bool Run(IImportSource source, CancellationToken cancelled)
    {
        source.Read("comparing", Add, spool: null, cancelled);
        _batcher.Flush();
        foreach (int database in _options.OnlyDatabase is { } only ? [only.Into] : ClusterReader.Databases)
            FindExtraKeys(database, cancelled);
        byte[][] present = [.. _reader.Functions().Values];
        foreach (byte[] code in _functions.Except(present, BytesComparer.Instance))
            Report($"the function library {KeyText.Of(code)}", "is missing in Torc");
        foreach (byte[] code in present.Except(_functions, BytesComparer.Instance))
            Report($"the function library {KeyText.Of(code)}", "exists only in Torc");
        if (_drift?.Summary is { } drifted)
            Console.WriteLine(drifted);
        long differences = _differences.Values.Sum();
        Console.WriteLine($"Compared {CountText.Of(_compared, "key")}: "
            + (differences == 0 ? "no differences." : $"{CountText.Of(differences, "difference")}."));
        return differences == 0;
    }

    public void Dispose() => _cluster.Dispose();

    private static string? DifferenceOf(SavedValue? expected, SavedValue? actual, long nowMs) =>
        expected is null ? (actual is null ? null : "exists only in Torc")
        : actual is null ? "is missing in Torc"
        : expected.Head.Kind != actual.Head.Kind.VisibleKind() ? "has another type in Torc"
        : ValueFingerprint.Of(expected, nowMs) != ValueFingerprint.Of(actual, nowMs) ? "has another value in Torc"
        : expected.Head.ExpiryMs != actual.Head.ExpiryMs ? "has another expiry time in Torc"
        : null;

    private static SavedValue? IfLive(SavedValue? value, long nowMs) =>
        value is null || KeyBatcher.HasExpired(value, nowMs) ? null : value;

    private void Add(SourceRecord record)
    {
        if (record is CommandRecord)
            throw new SettingException("--verify cannot read an append-only file. Use the server or an RDB file.");
        if (record is FunctionRecord function)
            _functions.Add(function.Code);
        if (record is WarningRecord warning)
            _report.WarnOnce(warning.Text);
        _batcher.Add(record);
    }

    private void Compare(int database, List<SavedValue> values)
    {
        IEnumerable<byte[]> keys = values.Select(static value => value.Key);
        foreach ((SavedValue expected, SavedValue? actual) in values.Zip(_reader.Read(database, keys)))
        {
            _names.Add(StableHash.Hash64(expected.Key, seed: (ulong)database));
            Compare(database, expected.Key, expected, actual);
        }
    }

    private void Compare(int database, byte[] key, SavedValue? expected, SavedValue? actual)
    {
        // A key that has just expired in the source may outlive it here by the drift.
        long nowMs = HorizonMs + (expected is null ? _drift?.LargestMs ?? 0 : 0);
        actual = _isExpirySuspended && actual is not null ? PostponedExpiry.Undo(actual) : actual;
        if (expected?.Head.ExpiryMs is { } sourceMs && actual is not null
            && _drift?.TryExplain(sourceMs, actual.Head.ExpiryMs) == true)
            actual = actual with { Head = actual.Head with { ExpiryMs = sourceMs } };
        _compared++;
        if (DifferenceOf(IfLive(expected, nowMs), IfLive(actual, nowMs), nowMs) is { } difference)
            Report(KeyText.Of(key, database), difference);
    }

    private void FindExtraKeys(int database, CancellationToken cancelled)
    {
        foreach (byte[][] keys in _reader.Scan(database))
        {
            cancelled.ThrowIfCancellationRequested();
            IEnumerable<byte[]> extra = keys.Where(key =>
                !_names.Contains(StableHash.Hash64(key, seed: (ulong)database)) && !Checkpoint.IsCheckpointKey(database, key));
            foreach (SavedValue actual in _reader.Read(database, extra).OfType<SavedValue>())
                Compare(database, actual.Key, expected: null, actual);
        }
    }

    private void Report(string subject, string difference)
    {
        _differences[difference] = _differences.GetValueOrDefault(difference) + 1;
        if (_differences[difference] <= ShownMax)
            Console.WriteLine($"{subject} {difference}");
    }
}
