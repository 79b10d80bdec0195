using System.Globalization;
using Torc.Commands.Restore.Reading;
using Torc.Core.Maps;

namespace Torc.Commands.Restore;

/// <summary>
/// The root of a Merkle tree over the contents of keys. As in the repair trees, a node is the XOR of the hashes below
/// it, so the roots of any slot ranges combine into the overall root. A key's hash is the XXH128 of its name, its
/// <see cref="ValueHead"/> and its whole value. The version is left out, because a restored key gets a new one.
/// </summary>
public readonly record struct ContentRoot(long Keys, UInt128 Hash)
{
    [ThreadStatic]
    private static ContentHasher? _hasher;

    /// <summary>
    /// Returns the root of a single key. The hash depends on the cluster level; see <see cref="ContentHasher"/>.
    /// </summary>
    public static ContentRoot Of(
        ReadOnlySpan<byte> key, in ValueHead head, ReadOnlySpan<byte> value, int level = ClusterLevel.Newest)
    {
        ContentHasher hasher = _hasher ??= new ContentHasher();
        hasher.Begin(key, head, level);
        hasher.Append(value);
        return hasher.End();
    }

    /// <summary>Returns the root of a single saved value, which may have to be read from disk in pieces.</summary>
    public static ContentRoot Of(SavedValue value, int level = ClusterLevel.Newest)
    {
        if (value.PagedContent is null)
            return Of(value.Key, value.Head, value.Bytes, level);
        var hasher = new ContentHasher();
        hasher.Begin(value.Key, value.Head, level);
        hasher.Append(value.Bytes);
        foreach (ReadOnlyMemory<byte> piece in value.PagedContent.Pieces())
            hasher.Append(piece.Span);
        return hasher.End();
    }

    public static ContentRoot operator +(ContentRoot left, ContentRoot right) => new(left.Keys + right.Keys, left.Hash ^ right.Hash);

    /// <summary>The hash as 32 hexadecimal digits.</summary>
    public string HashText => Hash.ToString("x32", CultureInfo.InvariantCulture);
}
