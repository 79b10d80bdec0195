namespace Torc.Server.Services.Backups.Destinations;

/// <param name="Name">Within the folder that was listed.</param>
internal readonly record struct DestinationFile(string Name, long Bytes);

/// <param name="Files">In ordinal order. Only the last page can be empty.</param>
internal sealed record DestinationPage(IReadOnlyList<DestinationFile> Files, bool IsLast)
{
    internal static DestinationPage Empty { get; } = new([], IsLast: true);
}

/// <summary>
/// Where backups are kept: files with names such as <c>a/b/c</c>. A file appears whole or not at all, and is durable when <see cref="Write"/> returns.
/// Every failure is a <see cref="BackupException"/>. Thread-safe; calls may block, so none is made on an event loop.
/// </summary>
internal interface IBackupDestination : IDisposable
{
    /// <summary>For people; without secrets.</summary>
    string Address { get; }

    /// <summary>The first files directly in a folder that sort after a name. A missing folder has none.</summary>
    Task<DestinationPage> ListPage(string folder, string after, CancellationToken cancelled);

    /// <summary>The folders directly in a folder, in ordinal order. The empty name is the place itself.</summary>
    Task<IReadOnlyList<string>> Folders(string folder, CancellationToken cancelled);

    /// <summary>False: there is no such file.</summary>
    Task<bool> Read(string name, Stream into, CancellationToken cancelled);

    /// <summary>Makes or replaces a file.</summary>
    Task Write(string name, ArraySegment<byte> content, CancellationToken cancelled);

    /// <summary>Done too when there is no such file.</summary>
    Task Delete(string name, CancellationToken cancelled);
}
