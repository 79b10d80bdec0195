using System.Text;

namespace Torc.Services.Migration;

/// <summary>
/// How far an import has replayed the commands of one primary. It is stored in a key of database 0, and changes in the
/// same transaction as the data. That makes each command take effect exactly once, even if a reply is lost. The system
/// database cannot take part in a transaction, so it holds only the <see cref="UnfinishedImport"/>.
/// </summary>
/// <param name="Source">The address or file that the user named.</param>
/// <param name="ReplicationId">Redis's ID of the stream, or "?" if the import cannot resume from here.</param>
/// <param name="Offset">The number of bytes of that stream that have been applied.</param>
/// <param name="Database">The database that the stream has selected at that offset.</param>
internal sealed record Checkpoint(string Source, string ReplicationId = "?", long Offset = 0, int Database = 0)
{
    /// <summary>
    /// The key name ends with the primary's first hash slot, or with 0 if the source is not a cluster.
    /// </summary>
    private const string KeyPrefix = "torc:import:checkpoint:";

    private static readonly byte[] KeyPrefixBytes = Encoding.ASCII.GetBytes(KeyPrefix);

    internal bool CanResume => ReplicationId != "?";

    /// <summary>The value that replaces this checkpoint if a command in its transaction fails.</summary>
    internal Checkpoint Failed => new(Source, Offset: -1);

    internal static string KeyOf(int firstSlot) => $"{KeyPrefix}{firstSlot}";

    /// <summary>
    /// Returns the name of a set that lists the keys whose commands could not be replayed exactly. The import copies
    /// those keys again when clients switch over.
    /// </summary>
    internal static string InexactKeyOf(int firstSlot) => $"{KeyOf(firstSlot)}:inexact";

    internal static bool IsCheckpointKey(int database, ReadOnlySpan<byte> key) => database == 0 && key.StartsWith(KeyPrefixBytes);

    internal static Checkpoint? Read(ICommandChannel cluster, int firstSlot) =>
        Parse(cluster.CallOrThrow(0, "GET", KeyOf(firstSlot)).Text);

    public override string ToString() => $"{ReplicationId} {Offset} {Database} {Source}";

    internal static Checkpoint? Parse(string text) => text.Split(' ', 4) is [var id, var at, var selected, var source]
        && long.TryParse(at, out long offset) && int.TryParse(selected, out int database)
            ? new Checkpoint(source, id, offset, database)
            : null;
}
