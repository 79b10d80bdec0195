namespace Torc.Services.Backups.Destinations;

/// <param name="Name">The name relative to the folder that was listed.</param>
internal readonly record struct DestinationFile(string Name, long Bytes);

/// <param name="Files">The files in ordinal order. Only the last page can be empty.</param>
internal sealed record DestinationPage(IReadOnlyList<DestinationFile> Files, bool IsLast)
{
    internal static DestinationPage Empty { get; } = new([], IsLast: true);
}

/// <summary>
/// The storage for backups, which holds files with names such as <c>a/b/c</c>. A write is atomic, and is durable when
/// <see cref="Write"/> completes. Every failure is a <see cref="BackupException"/>. Calls are thread-safe but may
/// block, so never make them on an event loop.
/// </summary>
internal interface IBackupDestination : IDisposable
{
    /// <summary>The destination's address for display, without credentials.</summary>
    string Address { get; }

    /// <summary>
    /// Lists one page of the files directly in a folder, starting after a name. A missing folder is empty.
    /// </summary>
    Task<DestinationPage> ListPage(string folder, string after, CancellationToken cancelled);

    /// <summary>Lists the immediate subfolders in ordinal order. The empty name means the destination's root.</summary>
    Task<IReadOnlyList<string>> Folders(string folder, CancellationToken cancelled);

    /// <summary>Copies a file into a stream. Returns false if the file does not exist.</summary>
    Task<bool> Read(string name, Stream into, CancellationToken cancelled);

    /// <summary>Creates or replaces a file.</summary>
    Task Write(string name, ArraySegment<byte> content, CancellationToken cancelled);

    /// <summary>Deletes a file. It also succeeds if the file does not exist.</summary>
    Task Delete(string name, CancellationToken cancelled);
}
