using System.Text.RegularExpressions;
using Torc.Cli.Migration.Following;
using Torc.Commands.Migration;
using Torc.Commands.Restore.Reading;
using Torc.Services.Migration;

namespace Torc.Tests.Cli.Migration;

/// <summary>A live export between two clusters in this process, of which the second stands in for Redis.</summary>
internal sealed partial class ExportHarness
{
    public ExportHarness(int nodes = 1, int segmentBytes = 1 << 20)
    {
        Source = new LoopChannel(nodes, segmentBytes);
        Target = new LoopChannel(nodes: 1, segmentBytes);
        Target.Rewrite = batch =>
        {
            BeforeTargetCall?.Invoke();
            Restored.AddRange(RestoredKey().Matches(batch).Select(static found => found.Groups[1].Value));
            return batch.Replace($"\r\n{Unknown}\r\n", $"\r\n{new string('X', Unknown.Length)}\r\n");
        };
        Restart();
    }

    public LoopChannel Source { get; }

    public LoopChannel Target { get; }

    public ExportOptions Options { get; set; } = new(ClusterId: 7, "export") { Databases = [0, 15] };

    public LiveExport Export { get; private set; } = null!;

    /// <summary>The keys that were sent whole.</summary>
    public List<string> Restored { get; } = [];

    public List<string> Messages { get; } = [];

    /// <summary>A command that the target does not have.</summary>
    public string Unknown { get; set; } = "-";

    public Action? BeforeTargetCall { get; set; }

    public ExportTarget Server => new(Target, TargetKind.Torc);

    /// <summary>Starts another process, which takes over from the current one.</summary>
    public void Restart() => Export = new LiveExport(Source, Server, Options, () => Source.Loop.WallMs, Messages.Add);

    public void Write(params IEnumerable<string> commands)
    {
        foreach (string command in commands)
            Source.Execute(command).IsError.ShouldBeFalse(command[..Math.Min(command.Length, 80)]);
    }

    public void CatchUp()
    {
        int steps = 0;
        while (!Export.TryCatchUp(() => steps++.ShouldBeLessThan(2_000)))
        {
            steps++.ShouldBeLessThan(2_000);
            Source.Loop.Elapse(20);
        }
    }

    public void ShouldMatch(string? message = null)
    {
        CatchUp();
        string[] expected = Describe(Source), actual = Describe(Target);
        expected.Except(actual).Select(static line => $"missing: {line}")
            .Concat(actual.Except(expected).Select(static line => $"extra: {line}")).ShouldBeEmpty(message);
    }

    [GeneratedRegex(@"\r\nRESTORE\r\n\$\d+\r\n(.*?)\r\n")]
    private static partial Regex RestoredKey();

    private static string[] Describe(LoopChannel cluster)
    {
        var reader = new ClusterReader(cluster);
        return
        [
            .. ClusterReader.Databases.SelectMany(database => reader
                .Read(database, [.. reader.Scan(database).SelectMany(static keys => keys)]).OfType<SavedValue>()
                .Where(static value => !ExportCheckpoint.IsReserved(value.Key))
                .Select(value => $"{KeyText.Of(value.Key, database)} {RdbValues.TypeName(value.Head.Kind)} "
                    + $"{value.Head.ExpiryMs} {ValueFingerprint.Of(value, cluster.Loop.WallMs)}")),
            .. reader.Functions().Values.Select(Convert.ToHexString),
        ];
    }
}
