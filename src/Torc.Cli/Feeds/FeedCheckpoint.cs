using System.Text;
using Torc.Platform.Disks;
using Torc.Platform.Settings;

namespace Torc.Cli.Feeds;

/// <summary>
/// The position of a change feed reader, stored in a file with one line per stream: the stream's key and the last
/// printed ID. A consumer group is not used because it would vanish with a deleted feed, whereas a saved ID from an
/// earlier feed makes the cluster report the gap.
/// </summary>
internal sealed class FeedCheckpoint(string path)
{
    private string? _saved;

    /// <summary>Returns an ID for each stream, or null if the file does not exist.</summary>
    internal string[]? Read(string[] streams)
    {
        if (!File.Exists(path))
            return null;
        string[][] lines = [.. File.ReadLines(path).Take(streams.Length + 1).Select(static line => line.Split(' '))];
        if (!lines.Select(static words => words is [var key, var id] && IsId(id) ? key : "").SequenceEqual(streams))
        {
            throw new SettingException($"{path} is not a checkpoint of this feed, or the feed was created again with "
                + "another number of streams. Use --checkpoint with a new file.");
        }
        return [.. lines.Select(static words => words[1])];
    }

    /// <summary>Makes the output durable first, so that a power failure cannot leave the file ahead of it.</summary>
    internal void Save(string[] streams, string[] ids, Action syncOutput)
    {
        string text = string.Concat(streams.Zip(ids, static (stream, id) => $"{stream} {id}\n"));
        if (text == _saved)
            return;
        syncOutput();
        DurableFile.Replace(path, Encoding.UTF8.GetBytes(text), DurableFile.Public);
        _saved = text;
    }

    private static bool IsId(string text) =>
        text.Split('-') is [var ms, var sequence] && ulong.TryParse(ms, out _) && ulong.TryParse(sequence, out _);
}
