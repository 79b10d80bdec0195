// Runs one restore: inspects the target cluster, prints the plan, deletes existing data if requested, creates indexes
// and scripts, writes the keys, and verifies the replicas.
//
// From the time the target is empty until verification ends, the cluster stores a progress note (TORC.RESTORE NOTE)
// with the options that identify the backup and the number of partitions written. Running the same restore again, from
// any machine, resumes from that note. Every step is idempotent.
//
// Indexes are created before the keys, because an index that skips its initial scan would otherwise stay empty. Users
// are restored last, because that may revoke the permissions of the user who runs the restore.

using System.Text;
using Spectre.Console;
using Torc.Commands.Restore.Reading;
using Torc.Core.Maps;
using Torc.Server.Cli.Client;
using Torc.Server.Cli.Terminal;
using Torc.Server.Platform.Runtime;
using Torc.Server.Platform.Text;
using Torc.Server.Services.Migration;

namespace Torc.Server.Cli.Restore;

internal sealed class RestoreRun(RestorePlan plan, RestoreTarget target, CancellationToken cancelled)
{
    private const long NoteIntervalMicros = 1_000_000;

    private readonly RestoreOptions _wish = plan.Wish;
    private readonly ExpectedRoots _expected = new(target.Partitions, target.NowMs, target.Level);
    private readonly IReadOnlyList<Definition> _users = plan.UsersFor(target.Level);
    private readonly FeedRestore _feeds = new(plan, target, cancelled);
    private readonly Dictionary<byte, long> _keysThere = [];
    private byte[][] _indexesThere = [];
    private int _librariesThere;

    /// <summary>The databases whose default consistency levels differ between the backup and the target.</summary>
    private int[] OtherLevels => _wish.IsWhole
        ? [.. Enumerable.Range(0, plan.Map.Keyspaces.Count)
            .Where(keyspace => plan.LevelsOf(keyspace) != target.LevelsOf(keyspace))]
        : [];

    /// <summary>
    /// The target databases whose conflict policy must change, because keys keep their policy even when they are
    /// restored into another database.
    /// </summary>
    private (byte Into, string Policy)[] OtherPolicies =>
    [
        .. _wish.Keyspaces.Select(keyspace => (keyspace.Into, Policy: KeyspacePolicies.NameOf(plan.Map.Keyspaces[keyspace.From].Policy)))
            .Where(keyspace => keyspace.Policy != target.PolicyOf(keyspace.Into)),
    ];

    /// <summary>
    /// The databases whose default consistency levels are reset by a policy change to or from active-active.
    /// </summary>
    private int[] ResetLevels =>
    [
        .. from change in OtherPolicies
           where _wish.IsWhole && (change.Policy == ActiveActive || target.PolicyOf(change.Into) == ActiveActive)
           select (int)change.Into,
    ];

    private static string ActiveActive => KeyspacePolicies.NameOf(KeyspacePolicy.ActiveActive);

    private string Cluster => $"the cluster at {target.Address} ({RestoreText.Shape(target.Nodes, target.Partitions, target.Copies)})";

    /// <returns>False on a failure, which has already been reported to the operator.</returns>
    internal async Task<bool> Run()
    {
        if (!target.Limits.Pages)
            plan.Content.Cluster.FlatBytesMax = target.Limits.PartedBytes;
        if (_wish.Mode == RestoreMode.Check)
        {
            Console.Out.WriteLine($"Comparing {Cluster} with {plan.Source}.");
            WriteKeys(from: plan.Map.PartitionCount);
            plan.TellProblems();
            return Prove();
        }
        CheckRights();
        CheckRateLimits();
        CheckPolicies();
        Look();
        (string notedOptions, int? written) = ReadNote();
        ShowPlan(written);
        plan.TellDoubts();
        if (_wish.Replaces && Held() is not null)
            Rehearse();
        bool suffices = plan.TellProblems();
        if (written is null && !_wish.Replaces && Held() is { } held)
        {
            throw new RestoreException(
                $"the cluster holds {held}. Nothing was changed. Use --replace to delete the existing data first"
                + (notedOptions.Length > 0
                    ? $". A restore into this cluster was interrupted; to resume it, use {notedOptions}"
                    : ""));
        }
        if (!suffices && !_wish.AcceptsLoss)
            throw new RestoreException(
                "the backup is not complete. Nothing was changed. Choose another backup, or use --accept-loss");
        return _wish.Mode == RestoreMode.Plan || await Restore(written);
    }

    private void CheckRateLimits()
    {
        if (target.Level < ClusterLevel.RateLimits && plan.LimitedUsers is [string user, ..])
        {
            throw new RestoreException(
                $"user {user} has rate limits, which require cluster level {ClusterLevel.RateLimits}, but the cluster "
                + $"is at level {target.Level}. Nothing was changed. Upgrade the cluster, or restore without --users");
        }
    }

    private void CheckPolicies()
    {
        foreach ((byte database, _) in _wish.Keyspaces)
        {
            KeyspacePolicy policy = plan.Map.Keyspaces[database].Policy;
            byte required = KeyspacePolicies.LevelOf(policy);
            if (target.Level < required)
            {
                throw new RestoreException(
                    $"database {database} has the policy {KeyspacePolicies.NameOf(policy)}, which requires cluster "
                    + $"level {required}, but the cluster is at level {target.Level}. Nothing was changed. Upgrade the "
                    + "cluster, or restore other databases with --db");
            }
        }
    }

    private void CheckRights()
    {
        (bool IsNeeded, string Commands)[] needs =
        [
            (true, "select dbsize torc.consistency torc.load torc.restore|long torc.restore|note torc.restore|roots"),
            (target.Limits.Pages, string.Join(' ', PagedUpload.Commands)),
            (_wish.IsWhole, "ft._list function|list"),
            (_wish.Replaces, _wish.IsWhole ? "flushall ft.dropindex function|flush" : "flushdb"),
            (OtherLevels.Length + ResetLevels.Length > 0, "torc.cluster|keyspace torc.cluster|request"),
            (OtherPolicies.Length > 0, "torc.cluster|policy"),
            (plan.Indexes.Count > 0, "ft.create ft.dropindex ft.synupdate ft.aliasupdate"),
            (plan.Libraries.Count > 0, "function|load"),
            (plan.Scripts.Count > 0, "script|load"),
            (_wish.Replaces && _feeds.Existing.Length > 0, "torc.feed|drop torc.feed|list"),
            (_feeds.Restored.Length > 0, "torc.feed|create torc.feed|list xgroup|create"),
            (_users.Count > 0, "acl|setuser"),
        ];
        if (target.Denied(needs.Where(static need => need.IsNeeded).SelectMany(static need => need.Commands.Split(' ')).Distinct()) is [_, ..] denied)
            throw new RestoreException(
                $"user {target.User} may not run these on all keys: {string.Join(", ", denied)}. Nothing was changed. "
                    + "Use --user with a user who has these permissions");
    }

    /// <summary>
    /// Reads every value before anything is deleted, because a value may turn out to be lost or too large.
    /// </summary>
    private void Rehearse()
    {
        ValueLimits limits = target.Limits;
        using var progress = new ProgressLine("reading", plan.Map.PartitionCount);
        for (int partition = 0; partition < plan.Map.PartitionCount; partition++, progress.Add(1))
        {
            foreach ((_, SavedValue value) in plan.ValuesOf(partition))
            {
                cancelled.ThrowIfCancellationRequested();
                if (!SavedCluster.HasEnded(value, target.NowMs) && limits.WhyRefused(value) is { } why)
                    throw new RestoreException($"the cluster would refuse {KeyText.Of(value.Key)}, "
                        + $"of {ByteSize.Format(value.Length)}: {why}. Nothing was changed");
            }
        }
    }

    private void Look()
    {
        foreach ((_, byte into) in _wish.Keyspaces)
        {
            target.Call(cancelled, "SELECT", $"{into}");
            _keysThere[into] = target.Call(cancelled, "DBSIZE").Integer;
        }
        if (!_wish.IsWhole)
            return;
        target.Call(cancelled, "SELECT", "0");
        _indexesThere = [.. target.Call(cancelled, "FT._LIST").Items.Select(static name => name.Bytes.ToArray())];
        _librariesThere = target.Call(cancelled, "FUNCTION", "LIST").Items.Count;
    }

    /// <summary>
    /// Describes the target's data that conflicts with this restore, or returns null if there is none.
    /// </summary>
    private string? Held() => Listed((_keysThere.Values.Sum(), "key", null), (_indexesThere.Length, "index", "indexes"),
        (_librariesThere, "function library", "function libraries"), (_feeds.Existing.Length, "feed", null));

    private static string? Listed(params (long Count, string One, string? Several)[] things) =>
        things.Where(static thing => thing.Count > 0)
            .Select(static thing => RestoreText.Of(thing.Count, thing.One, thing.Several))
            .ToArray() is [_, ..] named ? string.Join(", ", named) : null;

    /// <summary>
    /// Reads the progress note. Returns the options of the interrupted restore and, if this run resumes it, the number
    /// of partitions already written.
    /// </summary>
    private (string Options, int? Written) ReadNote()
    {
        if (target.Call(cancelled, "TORC.RESTORE", "NOTE").Text.Split('|') is not [string options, string count] || !int.TryParse(count, out int written))
            return ("", null);
        bool isResumed = options == plan.NotedOptions && !_wish.Replaces;
        return (options, !isResumed ? null : _keysThere.Values.Sum() == 0 ? 0 : written);
    }

    private void Note(int written) => target.Call(cancelled, "TORC.RESTORE", "NOTE", $"{plan.NotedOptions}|{written}");

    private void ShowPlan(int? written)
    {
        Console.Out.WriteLine($"Plan: restore {plan.Source}");
        Console.Out.WriteLine($"      into {Cluster}.");
        Table table = Screen.Table("database", "into", "estimated keys", "existing keys");
        foreach ((byte from, byte into) in _wish.Keyspaces)
        {
            long keys = plan.Content.Cluster.EstimateKeys(from);
            if (keys + _keysThere[into] > 0 || !_wish.IsWhole)
                table.AddRow($"{from}", $"{into}", Screen.Count(keys), Screen.Count(_keysThere[into]));
        }
        Screen.WriteWhole(table);
        string? beside = Listed((plan.Indexes.Count, "index or table", "indexes and tables"),
            (plan.Libraries.Count, "function library", "function libraries"),
            (plan.Scripts.Count, "script", null),
                (OtherLevels.Length, "database's consistency levels", "databases' consistency levels"),
            (OtherPolicies.Length, "conflict policy", "conflict policies"), (_users.Count, "user", null));
        if (beside is not null)
            Console.Out.WriteLine($"Also restored: {beside}.");
        _feeds.ShowPlan();
        if (plan.LeavesOutUsers)
            Console.Out.WriteLine("The backup contains users, which are restored only with --users.");
        if (_wish.Replaces && Held() is { } held)
            Console.Out.WriteLine($"Deleted first: {held}.");
        if (written is not null)
            Console.Out.WriteLine("This restore was interrupted. "
                + $"It resumes after {written} of {RestoreText.Of(plan.Map.PartitionCount, "partition")}.");
    }

    /// <summary>
    /// Returns the arguments that set a database's defaults. <c>PIPELINE-ORDER bulk</c> is included only if the target
    /// has another pipeline order, because earlier releases reject that argument.
    /// </summary>
    private string[] DefaultsOf(int keyspace)
    {
        string[] wanted = plan.LevelsOf(keyspace).Split(' ');
        bool resetsOrder = target.LevelsOf(keyspace).Split(' ').Length > wanted.Length;
        return resetsOrder ? [.. wanted, "PIPELINE-ORDER", "bulk"] : wanted;
    }

    private async Task SetDefaults(int[] keyspaces)
    {
        foreach (int keyspace in keyspaces)
            await new ClusterChange(target.Node, cancelled).Set(["KEYSPACE", $"{keyspace}", .. DefaultsOf(keyspace)]);
    }

    private async Task<bool> Restore(int? written)
    {
        target.RequireQuorums(cancelled);
        if (OtherPolicies.Length > 0)
            target.RequireAllNodes();
        await SetDefaults(OtherLevels);
        target.BeginWrites();
        string advice = $"Run it again with {plan.Options}{(_wish.Replaces ? " --replace" : "")}";
        try
        {
            if (_wish.Replaces)
                Empty();
            foreach ((byte into, string policy) in OtherPolicies)
                target.Call(cancelled, "TORC.CLUSTER", "POLICY", $"{into}", policy);
            await SetDefaults(ResetLevels);
            Note(written ?? 0);
            advice = $"To resume, run torc restore with {plan.Options} and without --replace";
            if (written is null or 0)
                Define();
            WriteKeys(written ?? 0);
            bool suffices = plan.TellProblems() || _wish.AcceptsLoss, isProved = Prove();
            _feeds.Create();
            Make(_users.Where(user => user.Name != target.User));
            target.Call(cancelled, "TORC.RESTORE", "NOTE", "");
            Make(_users.Where(user => user.Name == target.User));
            return suffices && isProved;
        }
        catch (Exception error) when (error is RestoreException or RefusedException or IOException or OperationCanceledException)
        {
            string why = error is OperationCanceledException ? "interrupted" : error.Message.TrimEnd('.');
            throw new RestoreException($"the restore is not finished: {why}. {advice}") { IsResumable = true };
        }
    }

    /// <summary>
    /// Deletes the target's data. The flush also invalidates pending hints, and later writes get versions above the
    /// flush watermark.
    /// </summary>
    private void Empty()
    {
        target.Call(cancelled, "TORC.RESTORE", "NOTE", "");
        _feeds.DropExisting();
        Drop(_indexesThere);
        _indexesThere = [];
        if (_wish.Keyspace is { } only)
            target.Call(cancelled, "SELECT", $"{only.Into}");
        else
            target.Call(cancelled, "FUNCTION", "FLUSH");
        target.Call(cancelled, _wish.IsWhole ? "FLUSHALL" : "FLUSHDB");
    }

    private void Drop(IEnumerable<byte[]> indexes)
    {
        foreach (byte[] index in indexes)
            target.Call(["FT.DROPINDEX"u8.ToArray(), index], cancelled);
    }

    private void Define()
    {
        Drop(_indexesThere.Where(there => plan.Indexes.Any(index => index.Name == Encoding.UTF8.GetString(there))));
        Make([.. plan.Indexes, .. plan.Libraries, .. plan.Scripts]);
    }

    private void Make(IEnumerable<Definition> definitions)
    {
        foreach (Definition definition in definitions)
        {
            try
            {
                foreach (byte[][] command in definition.Commands)
                    target.Call(command, cancelled);
            }
            catch (RefusedException error)
            {
                throw new RestoreException($"the cluster refuses {Encoding.UTF8.GetString(definition.Commands[0][0])} of {definition.Name}: {error.Words}");
            }
        }
    }

    /// <summary>
    /// Reads all partitions to compute their checksums, and writes the partitions starting at <paramref name="from"/>.
    /// </summary>
    private void WriteKeys(int from)
    {
        (int partitions, long bytes, long expired, long notedMicros) = (plan.Map.PartitionCount, 0, 0, HostClock.MonotonicMicros);
        using var writer = new KeyWriter(target, cancelled);
        using (var progress = new ProgressLine(from < partitions ? "restoring" : "reading", partitions))
        {
            for (int partition = 0; partition < partitions; partition++, progress.Add(1))
            {
                foreach ((byte into, SavedValue value) in plan.ValuesOf(partition))
                {
                    cancelled.ThrowIfCancellationRequested();
                    if (SavedCluster.HasEnded(value, target.NowMs))
                    {
                        expired++;
                        continue;
                    }
                    _expected.Add(into, value);
                    bytes += value.Key.Length + value.Length;
                    if (partition >= from)
                        writer.Add(into, value);
                }
                if (partition < from || (partition + 1 < partitions && HostClock.MonotonicMicros - notedMicros < NoteIntervalMicros))
                    continue;
                writer.Drain();
                Note(partition + 1);
                notedMicros = HostClock.MonotonicMicros;
            }
        }
        if (_wish.Mode == RestoreMode.Restore)
            Console.Out.WriteLine($"Restored {RestoreText.Of(_expected.All.Keys, "key")}, {ByteSize.Format(bytes)}."
                + (expired > 0 ? $" Skipped because they have expired: {Screen.Count(expired)}." : ""));
    }

    private bool Prove() => new RestoreVerifier(target, _expected, [.. _wish.Keyspaces.Select(static keyspace => keyspace.Into)], cancelled).Run();
}
