using Torc.Core.Maps;
using Torc.Node.Cluster.Control;
using Torc.Platform.Settings;
using Torc.Services.Backups.Repository;

namespace Torc.Services.Backups.Scheduling;

/// <summary>
/// Finds members that archive nothing to this destination. A node with no destination or a different one does not know
/// that archiving is enabled, so it cannot report the problem itself.
/// </summary>
internal sealed class ArchiveGapDetector
{
    internal const int PollsPerCheck = 30;

    private volatile string _problem = "";
    private string[] _suspects = [];
    private int _polls;

    /// <summary>A description of the problem, or empty. Any thread may read it.</summary>
    internal string Problem => _problem;

    /// <summary>
    /// Called after each successful poll of the destination. A live member is reported when its folder is missing in
    /// two consecutive checks.
    /// </summary>
    internal async Task Step(BackupFolder folder, BackupPolicy policy, ClusterView view)
    {
        if (!policy.Archives)
            (_problem, _suspects, _polls) = ("", [], 0);
        if (!policy.Archives || ++_polls % PollsPerCheck != 0)
            return;
        IReadOnlyList<string> folders = await folder.NodeFolders();
        NodeInfo[] absent = [.. view.Map!.Nodes.Where(member => view.IsAlive(member.Id) && !folders.Contains(BackupFolder.NameOf(member)))];
        _problem = absent.FirstOrDefault(member => _suspects.Contains(BackupFolder.NameOf(member))) is { } missing
            ? $"node {missing.Id} has written nothing to this destination, so the archive lacks its replicas; set the "
                + $"same {BackupSettings.Destination.Name} on that node"
            : "";
        _suspects = [.. absent.Select(BackupFolder.NameOf)];
    }
}
