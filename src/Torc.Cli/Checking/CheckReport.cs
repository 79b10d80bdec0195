using System.Text.Json;
using System.Text.Json.Serialization;
using Torc.Cli.Restore;
using Torc.Cli.Terminal;
using Torc.Platform.Text;

namespace Torc.Cli.Checking;

/// <summary>A <see cref="Finding"/> as the user sees it.</summary>
internal sealed record ReportedFinding(
    string Severity, string Rule, string Subject, string Message, string? Remedy, long Count, List<string> Examples)
{
    internal static ReportedFinding Of(Finding finding) => new(
        finding.Rule.Severity.ToString().ToLowerInvariant(), finding.Rule.Id, finding.Subject, finding.Message,
        finding.Rule.Remedy is "" ? null : finding.Rule.Remedy, finding.Count, finding.Examples);
}

/// <summary>The result of a check. Its properties are the fields of <c>--json</c>.</summary>
/// <param name="Blockers">The number of findings that block a migration.</param>
/// <param name="Keys">The keys of the source, or 0 if only recordings were examined.</param>
/// <param name="ExaminedKeys">The keys in the sample.</param>
/// <param name="ExaminedCommands">The commands in the recordings and in the sample of the traffic.</param>
/// <param name="Findings">Sorted by severity.</param>
/// <param name="Estimate">Null if only recordings were examined.</param>
/// <param name="Replay">Null without <c>--replay</c>.</param>
internal sealed record CheckReport(
    int Blockers, long Keys, long ExaminedKeys, long ExaminedCommands, List<ReportedFinding> Findings,
    SizeEstimate? Estimate, ReplayCounts? Replay)
{
    internal string ToJson() => JsonSerializer.Serialize(this, CheckJson.Default.CheckReport);

    internal void Print(TextWriter output)
    {
        string keys = Estimate is null ? "" : $"{Screen.FormatCount(ExaminedKeys)} of {CountText.Of(Keys, "key")} and ";
        output.WriteLine($"Examined {keys}{CountText.Of(ExaminedCommands, "command")}.");
        if (Replay is { } replay)
        {
            output.WriteLine($"Replayed {CountText.Of(replay.Commands, "command")}, and compared the replies to "
                + $"{Screen.FormatCount(replay.Compared)}, of which {Screen.FormatCount(replay.Different)} differ.");
        }
        foreach (ReportedFinding finding in Findings)
        {
            output.WriteLine();
            string times = finding.Count > 1 ? $", {Screen.FormatCount(finding.Count)} times" : "";
            string? examples = finding.Examples is [] ? null : $"Seen in: {string.Join("; ", finding.Examples)}";
            string?[] details = [finding.Message, finding.Remedy, examples];
            output.WriteLine(TerminalEscaping.Text($"{finding.Severity}: {finding.Subject} ({finding.Rule}{times})"));
            foreach (string detail in details.OfType<string>())
                output.WriteLine($"  {TerminalEscaping.Text(detail)}");
        }
        output.WriteLine();
        if (Estimate is { } size)
        {
            output.WriteLine($"For {ByteSize.Format(size.DataBytes)} of data with "
                + $"{CountText.Of(size.Replicas, "replica")}, plan {CountText.Of(size.Nodes, "node")} of "
                + $"{size.Shards} shards, each with:");
            output.WriteLine($"  {ByteSize.Format(size.MemoryBytes)} of memory to serve all data from memory, or at "
                + $"least {ByteSize.Format(size.MemoryBytesMin)} to read it from disk");
            output.WriteLine($"  {ByteSize.Format(size.DiskBytes)} of disk");
            output.WriteLine();
        }
        output.WriteLine(Blockers == 0
            ? "Found nothing that blocks a migration."
            : $"Found {CountText.Of(Blockers, "blocker")}.");
    }
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, WriteIndented = true)]
[JsonSerializable(typeof(CheckReport))]
internal sealed partial class CheckJson : JsonSerializerContext;
