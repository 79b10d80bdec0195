using System.Text;
using Torc.Commands.Migration;
using Torc.Protocols.Resp;

namespace Torc.Cli.Migration.Sources;

/// <summary>
/// The list of files in an append-only directory of Redis 7 and later. Each line is <c>file NAME seq N type T</c>,
/// where T is b for the base, i for an increment, or h for a file that is no longer needed.
/// </summary>
internal static class AofManifest
{
    internal const string Extension = ".manifest";

    /// <summary>Returns the files to read, in order, for a directory or for its manifest.</summary>
    internal static string[] FilesOf(string path)
    {
        if ((Directory.Exists(path) ? Directory.GetFiles(path, "*" + Extension) : [path]) is not [string manifest])
        {
            throw new MigrationException($"{path} does not contain exactly one {Extension} file. Name Redis's "
                + "appendonlydir, a manifest or an RDB file");
        }
        var files = new List<(string Type, string Path)>();
        foreach ((int index, string line) in File.ReadLines(manifest).Index())
        {
            if (line.Trim() is "" or ['#', ..])
                continue;
            using var words = new CommandBuffer();
            if (!words.TryAddLine(Encoding.UTF8.GetBytes(line)) || Field(words, "file"u8) is not { } name
                || Field(words, "type"u8) is not (("b" or "i" or "h") and var type) || Path.GetFileName(name) != name)
                throw new MigrationException($"{manifest}, line {index + 1}: this is not a line of an AOF manifest");
            if (type != "h")
                files.Add((type, Path.Combine(Path.GetDirectoryName(manifest)!, name)));
        }
        return files.Count > 0
            ? [.. files.OrderBy(static file => file.Type != "b").Select(static file => file.Path)]
            : throw new MigrationException($"{manifest} lists no files");
    }

    /// <summary>Returns the manifest of a file in an append-only directory, if other files have data too.</summary>
    internal static string? FindManifestOfPart(string path)
    {
        // Redis names the files PREFIX.NUMBER.base.rdb, PREFIX.NUMBER.incr.aof and PREFIX.manifest.
        if (path.Split('.') is not [.. var prefix, _, "base" or "incr", "rdb" or "aof"])
            return null;
        string manifest = string.Join('.', prefix) + Extension;
        bool isPart = File.Exists(manifest) && FilesOf(manifest).Any(file =>
            Path.GetFileName(file) != Path.GetFileName(path) && new FileInfo(file) is not { Exists: true, Length: 0 });
        return isPart ? manifest : null;
    }

    private static string? Field(CommandBuffer words, ReadOnlySpan<byte> name)
    {
        for (int at = 0; at + 1 < words.Count; at += 2)
        {
            if (words[at].SequenceEqual(name))
                return Encoding.UTF8.GetString(words[at + 1]);
        }
        return null;
    }
}
