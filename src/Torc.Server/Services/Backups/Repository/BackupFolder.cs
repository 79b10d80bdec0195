using System.Globalization;
using Torc.Server.Platform.Encryption;
using Torc.Server.Services.Backups.Destinations;
using Torc.Storage.Disk;

namespace Torc.Server.Services.Backups.Repository;

/// <summary>One cluster's folder of a place: the names of its files, and how they are read. Every failure is a <see cref="BackupException"/>.</summary>
/// <param name="Cluster">Its id, as <see cref="NameOf(ulong)"/> writes it.</param>
/// <param name="Cancelled">Ends every call.</param>
internal sealed record BackupFolder(IBackupDestination Place, string Cluster, CancellationToken Cancelled)
{
    internal const string Bell = "bell", PolicyFile = "policy.json", Orders = "orders", Backups = "backups", Verifications = "verifications", Nodes = "nodes";
    internal const string Ending = ".json";

    /// <summary>For small files, whose time is all latency.</summary>
    internal const int ParallelRequestsMax = 16;

    /// <summary>Awaited before each page of a listing, so that other work need not wait for a long one.</summary>
    internal Func<Task> BeforePage { get; init; } = static () => Task.CompletedTask;

    internal static string NameOf(ulong clusterId) => clusterId.ToString("x16", CultureInfo.InvariantCulture);

    /// <summary>A node that lost its data has another birth, and so another folder.</summary>
    internal static string NameOf(Torc.Core.Maps.NodeInfo node) => string.Create(CultureInfo.InvariantCulture, $"node-{node.Id}-{node.Birth:x8}");

    internal static string FileOf(string folder, string id) => $"{folder}/{id}{Ending}";

    internal static string PartsOf(string node) => $"{Nodes}/{node}/parts";

    internal static string OutcomesOf(string node) => $"{Nodes}/{node}/outcomes";

    internal static string ArchiveOf(string node) => $"{Nodes}/{node}/archive";

    internal static string PiecesOf(string node) => $"{Nodes}/{node}/pieces";

    /// <summary>The reverse of <see cref="FileOf"/>; null for any other file.</summary>
    internal static string? IdOf(DestinationFile file) =>
        file.Name.EndsWith(Ending, StringComparison.Ordinal) ? file.Name[..^Ending.Length] : null;

    /// <summary>The ids of the clusters that have written to a place.</summary>
    internal static async Task<string[]> Clusters(IBackupDestination place, CancellationToken cancelled) =>
        [.. (await place.Folders("", cancelled)).Where(static name => name.Length == 2 * sizeof(ulong) && name.All(char.IsAsciiHexDigitLower))];

    internal string PathOf(string name) => $"{Cluster}/{name}";

    /// <summary>The files of a folder that sort after a name. Pages are requested as the caller reads on.</summary>
    internal async IAsyncEnumerable<DestinationFile> Files(string folder, string after = "")
    {
        while (true)
        {
            DestinationPage page = await Page(folder, after);
            foreach (DestinationFile file in page.Files)
                yield return file;
            if (page.IsLast)
                yield break;
            after = page.Files[^1].Name;
        }
    }

    /// <summary>The pieces that a node's folder lacks. Pages that can hold none of them are skipped.</summary>
    internal async Task<HashSet<SegmentChunk>> MissingPieces(string node, IEnumerable<SegmentChunk> pieces)
    {
        SegmentChunk[] wanted = [.. pieces.OrderBy(static piece => piece.Name, StringComparer.Ordinal)];
        HashSet<SegmentChunk> missing = [];
        HashSet<DestinationFile> listed = [];
        DestinationPage? page = null;
        foreach (SegmentChunk piece in wanted)
        {
            while (page is null || (!page.IsLast && string.CompareOrdinal(page.Files[^1].Name, piece.Name) < 0))
            {
                string justBefore = piece.Name[..^1], last = page?.Files[^1].Name ?? "";
                page = await Page(PiecesOf(node), string.CompareOrdinal(justBefore, last) > 0 ? justBefore : last);
                listed = [.. page.Files];
            }
            if (!listed.Contains(new DestinationFile(piece.Name, piece.Bytes)))
                missing.Add(piece);
        }
        return missing;
    }

    internal Task<IReadOnlyList<string>> NodeFolders() => Place.Folders(PathOf(Nodes), Cancelled);

    /// <summary>What <see cref="FileOf"/> was given for each file of a folder, in order.</summary>
    internal async Task<string[]> Ids(string folder) =>
        [.. (await Files(folder).ToListAsync()).Select(IdOf).OfType<string>().Order(StringComparer.Ordinal)];

    /// <summary>Null: there is no such file.</summary>
    internal async Task<T?> Find<T>(string name)
        where T : class
    {
        using var bytes = new MemoryStream();
        T? value = null;
        await ReadChecked(PathOf(name), bytes, content => value = ChecksummedJson.Decode<T>(content, PathOf(name)));
        return value;
    }

    internal async Task<T> Read<T>(string name)
        where T : class => await Find<T>(name) ?? throw new CorruptFileException($"{PathOf(name)} is missing");

    internal Task Write<T>(string name, T value) => Place.Write(PathOf(name), ChecksummedJson.Encode(value), Cancelled);

    internal Task Delete(string name) => Place.Delete(PathOf(name), Cancelled);

    /// <summary>Oldest first. One that is damaged is told of and left out.</summary>
    internal async Task<List<Manifest>> Manifests(Action<string> tell)
    {
        var manifests = new List<Manifest>();
        foreach (string id in await Ids(Backups))
        {
            try
            {
                if (await Find<Manifest>(FileOf(Backups, id)) is { } manifest)
                    manifests.Add(manifest);
            }
            catch (CorruptFileException error)
            {
                tell(error.Message);
            }
        }
        return manifests;
    }

    /// <summary>A node whose part is missing or damaged is absent. A failure of the destination is thrown.</summary>
    internal async Task<RestorePoint> Open(Manifest backup)
    {
        (List<NodeSnapshot> nodes, List<string> absent) = ([], []);
        foreach (NodeOutcome node in backup.Nodes)
        {
            try
            {
                if (node.Problem.Length == 0)
                    nodes.Add(await Read<NodeSnapshot>(FileOf(PartsOf(node.Folder), backup.Id)));
                else
                    absent.Add($"node {node.Id}: {node.Problem}");
            }
            catch (CorruptFileException error)
            {
                absent.Add($"node {node.Id}: {error.Message}");
            }
        }
        return nodes.Count > 0
            ? new RestorePoint(backup.AskedMs, nodes, absent)
            : throw new BackupException(
                $"backup {backup.Id} contains no data from any node ({string.Join("; ", absent)})");
    }

    /// <summary>Its bytes, in the buffer, once their checksum was found right.</summary>
    internal async Task<ArraySegment<byte>> ReadPiece(string node, SegmentChunk piece, MemoryStream buffer)
    {
        string name = PathOf($"{PiecesOf(node)}/{piece.Name}");
        bool isThere = await ReadChecked(name, buffer, content =>
        {
            if (!piece.Matches(content))
                throw new CorruptFileException($"{name} is damaged");
        });
        return isThere ? Content(buffer) : throw new CorruptFileException($"{name} is missing");
    }

    /// <summary>Writes the file of a segment, as far as it counts. Its name is known to be a plain one of a log when this returns.</summary>
    internal async Task CopySegment(string node, StoredSegment segment, Stream into)
    {
        using var buffer = new MemoryStream();
        await CopySegment(
            node, segment, part => into.WriteAsync(part, Cancelled), buffer, static _ => Task.CompletedTask);
    }

    /// <param name="take">Gets the parts in order, and may change their bytes.</param>
    /// <param name="buffer">For one piece.</param>
    /// <param name="pace">Awaited before so many bytes are read.</param>
    internal async Task CopySegment(
        string node, StoredSegment segment, Func<Memory<byte>, ValueTask> take, MemoryStream buffer,
        Func<int, Task> pace)
    {
        if (LogFiles.SequenceOf(StoredName.Parse(segment.Name).Name) == 0)
            throw new CorruptFileException($"{node} lists '{segment.Name}', which is not a segment");
        int done = 0;
        foreach (SegmentChunk piece in segment.Pieces)
        {
            int end = Math.Min(piece.End, segment.Bytes);
            if (piece.Offset > done || end <= done)
                continue;
            await pace(piece.Bytes);
            await take((await ReadPiece(node, piece, buffer)).AsMemory()[(done - piece.Offset)..(end - piece.Offset)]);
            done = end;
        }
        if (done < segment.Bytes)
            throw new CorruptFileException($"{node} has only {done} of the {segment.Bytes} bytes of {segment.Name}");
    }

    private async Task<DestinationPage> Page(string folder, string after)
    {
        await BeforePage();
        return await Place.ListPage(PathOf(folder), after, Cancelled);
    }

    /// <summary>A file counts as damaged only if two reads fail its check, because a proxy can spoil a reply.</summary>
    private async Task<bool> ReadChecked(string path, MemoryStream buffer, Action<ArraySegment<byte>> check)
    {
        for (bool isLast = false; ; isLast = true)
        {
            buffer.SetLength(0);
            if (!await Place.Read(path, buffer, Cancelled))
                return false;
            try
            {
                check(Content(buffer));
                return true;
            }
            catch (CorruptFileException) when (!isLast)
            {
                // Read it again.
            }
        }
    }

    private static ArraySegment<byte> Content(MemoryStream bytes) => new(bytes.GetBuffer(), 0, (int)bytes.Length);
}
