using System.Globalization;
using Torc.Server.Services.Backups.Destinations;

namespace Torc.Server.Services.Backups.Repository;

/// <summary>
/// The name of a file of a node's archive: <c>TO-FROM</c> for a <see cref="ArchiveRange"/>, <c>TAKEN-base</c> for a <see cref="NodeSnapshot"/>. So a listing
/// tells which moments the archive has.
/// </summary>
/// <param name="FromMs">Of a base: the same as <paramref name="ToMs"/>.</param>
internal readonly record struct ArchiveFile(long FromMs, long ToMs)
{
    private const string BaseWord = "base";

    internal bool IsBase => FromMs == ToMs;

    private string Id => $"{Digits(ToMs)}-{(IsBase ? BaseWord : Digits(FromMs))}";

    internal string PathIn(string node) => BackupFolder.FileOf(BackupFolder.ArchiveOf(node), Id);

    internal static string Digits(long ms) => ms.ToString("d13", CultureInfo.InvariantCulture);

    /// <summary>In the order of their ends. Pages are requested as the caller reads on.</summary>
    /// <param name="afterBaseMs">Only the files that end after this time are listed.</param>
    internal static async IAsyncEnumerable<ArchiveFile> List(BackupFolder folder, string node, long afterBaseMs = 0)
    {
        string after = new ArchiveFile(afterBaseMs, afterBaseMs).Id + BackupFolder.Ending;
        await foreach (DestinationFile file in folder.Files(BackupFolder.ArchiveOf(node), after))
        {
            if (BackupFolder.IdOf(file)?.Split('-') is [string to, string from]
                && TryRead(to, out long toMs) && TryRead(from == BaseWord ? to : from, out long fromMs))
                yield return new ArchiveFile(fromMs, toMs);
        }
    }

    private static bool TryRead(string digits, out long ms) => long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out ms);
}
