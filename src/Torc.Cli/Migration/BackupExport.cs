using Torc.Cli.Restore;
using Torc.Commands.Restore.Reading;
using Torc.Platform.Runtime;
using Torc.Services.Migration;

namespace Torc.Cli.Migration;

/// <summary>
/// <c>torc restore --export</c>: writes a backup as an export file. Unlike an export of a running cluster, the file is
/// a snapshot.
/// </summary>
internal sealed class BackupExport(RestorePlan plan, CancellationToken cancelled)
{
    internal void WriteTo(ExportFile file)
    {
        Console.Out.WriteLine($"Reading {plan.Source}.");
        plan.ReportWarnings();
        RequireComplete();
        file.Write(Export);
    }

    private void Export(Exporter exporter)
    {
        exporter.WriteFunctions(plan.Libraries.Select(static library => library.Commands[0][^1]));
        if (plan.Indexes.Count > 0)
            exporter.Warnings.Add(ExportFile.IndexWarning);
        long nowMs = HostClock.Now.WallMs;
        using (var progress = new ProgressLine("exporting", plan.Map.PartitionCount))
        {
            for (int partition = 0; partition < plan.Map.PartitionCount; partition++, progress.Add(1))
            {
                foreach ((byte database, SavedValue value) in plan.ValuesOf(partition))
                {
                    cancelled.ThrowIfCancellationRequested();
                    if (!SavedCluster.HasExpired(value, nowMs))
                        exporter.WriteKey(database, value);
                }
            }
        }
        RequireComplete(); // A lost value is found only when it is read.
    }

    private void RequireComplete()
    {
        if (!plan.ReportProblems() && !plan.Request.AcceptsLoss)
        {
            throw new RestoreException(
                "the backup is not complete. No file was written. Choose another backup, or use --accept-loss");
        }
    }
}
