using System.Globalization;
using Torc.Cli.Client;
using Torc.Protocols.Resp;

namespace Torc.Cli.Config;

/// <param name="Number">The version number, starting at 1.</param>
/// <param name="Value">The value, or null if the key was deleted.</param>
internal sealed record KeyVersion(long Number, DateTimeOffset Time, string Author, string Note, string? Value);

/// <summary>
/// The version history of a string key, stored in a companion stream that is updated in the same transaction. The
/// stream has a different prefix, so that watchers of the key's prefix are not notified of it, and shares the key's
/// hash tag, so that both are in the same partition.
/// </summary>
internal sealed class KeyHistory(NodeConnection node, string key)
{
    internal const string Prefix = "torc:history:";
    internal const int VersionsMax = 100;

    private const int AttemptsMax = 20;

    private string Stream => key.AsSpan().ContainsAny('{', '}') ? $"{Prefix}:{key}" : $"{Prefix}{{{key}}}";

    /// <summary>
    /// Returns the versions, oldest first. If another program has changed the key since, the current value is appended
    /// as a version without a time.
    /// </summary>
    internal List<KeyVersion> Read()
    {
        List<KeyVersion> versions = [.. node.Call("XRANGE", Stream, "-", "+").Items.Select(VersionOf)];
        RespValue stored = node.Call("GET", key);
        if (!stored.IsNull && !System.Text.Unicode.Utf8.IsValid(stored.Bytes.Span))
            throw new RefusedException($"{key} is not valid UTF-8: use torc cli instead");
        string? value = stored.IsNull ? null : stored.Text;
        if (value != versions.LastOrDefault()?.Value)
            versions.Add(new KeyVersion((versions.LastOrDefault()?.Number ?? 0) + 1, default, "", "written by another program", value));
        return versions;
    }

    /// <summary>
    /// Writes the value that the callback chooses based on the history. Returns the new version number, or null if the
    /// key already has that value.
    /// </summary>
    internal long? Update(Func<List<KeyVersion>, (string? Value, string Note)> choose, string author)
    {
        for (int attempt = 0; attempt < AttemptsMax; attempt++)
        {
            node.Call("WATCH", key, Stream);
            List<KeyVersion> versions = Read();
            ((string? value, string note), KeyVersion? last) = (choose(versions), versions.LastOrDefault());
            if (value == last?.Value)
                return null;
            var next = new KeyVersion((last?.Number ?? 0) + 1, default, author, note, value);
            node.Call("MULTI");
            if (last is not null && last.Time == default)
                Append(last);
            Append(next);
            node.Call(value is null ? ["DEL", key] : ["SET", key, value, "KEEPTTL"]);
            RespValue done = node.Call("EXEC");
            if (!done.IsNull)
                return done.Items.FirstOrDefault(static reply => reply.IsError) is { } error ? throw new RefusedException(error.Text) : next.Number;
        }
        throw new RefusedException($"{key} keeps being changed by other clients; nothing was changed, try again");
    }

    private static KeyVersion VersionOf(RespValue entry)
    {
        string? Field(string name) => entry.Items[1].Items.Chunk(2).FirstOrDefault(pair => pair[0].Text == name)?[1].Text;
        long ms = long.TryParse(entry.Items[0].Text.Split('-')[0], CultureInfo.InvariantCulture, out long id)
            ? Math.Clamp(id, 1, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds())
            : 1;
        return new KeyVersion(
            long.TryParse(Field("version"), CultureInfo.InvariantCulture, out long number) ? number : 0,
            DateTimeOffset.FromUnixTimeMilliseconds(ms), Field("by") ?? "", Field("note") ?? "", Field("value"));
    }

    private void Append(KeyVersion version) =>
        node.Call([
            "XADD", Stream, "MAXLEN", $"{VersionsMax}", "*",
            "version", $"{version.Number}", "by", version.Author, "note", version.Note,
            .. version.Value is null ? [] : (string[])["value", version.Value]]);
}
