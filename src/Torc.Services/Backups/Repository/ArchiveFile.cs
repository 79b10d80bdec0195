using System.Globalization;
using Torc.Services.Backups.Destinations;

namespace Torc.Services.Backups.Repository;

/// <summary>
/// The name of a file in a node's continuous archive: <c>TO-FROM</c> for an increment (<see cref="ArchiveRange"/>), or
/// <c>TIME-base</c> for a base snapshot (<see cref="NodeSnapshot"/>). A listing alone therefore shows which points in
/// time the archive covers.
/// </summary>
/// <param name="FromMs">The start time, which equals <paramref name="ToMs"/> for a base snapshot.</param>
internal readonly record struct ArchiveFile(long FromMs, long ToMs)
{
    private const string BaseSuffix = "base";

    internal bool IsBase => FromMs == ToMs;

    private string Id => $"{FormatTime(ToMs)}-{(IsBase ? BaseSuffix : FormatTime(FromMs))}";

    internal string PathIn(string node) => BackupFolder.FileOf(BackupFolder.ArchiveOf(node), Id);

    internal static string FormatTime(long ms) => ms.ToString("d13", CultureInfo.InvariantCulture);

    /// <summary>Lists a node's archive in order of end time, fetching pages lazily.</summary>
    /// <param name="afterBaseMs">Only the files that end after this time are listed.</param>
    internal static async IAsyncEnumerable<ArchiveFile> List(BackupFolder folder, string node, long afterBaseMs = 0)
    {
        string after = new ArchiveFile(afterBaseMs, afterBaseMs).Id + BackupFolder.Extension;
        await foreach (DestinationFile file in folder.Files(BackupFolder.ArchiveOf(node), after))
        {
            if (BackupFolder.IdOf(file)?.Split('-') is [string to, string from]
                && TryRead(to, out long toMs) && TryRead(from == BaseSuffix ? to : from, out long fromMs))
                yield return new ArchiveFile(fromMs, toMs);
        }
    }

    private static bool TryRead(string digits, out long ms) => long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out ms);
}
