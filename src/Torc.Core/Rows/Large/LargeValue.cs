using Torc.Core.Rows.Chunks;

namespace Torc.Core.Rows.Large;

/// <summary>
/// The storage behind a <see cref="RowView"/> whose row is too large to keep contiguously. The view itself then holds
/// only the row's head and the value's header.
/// </summary>
public abstract class LargeValue
{
    /// <summary>The number of elements, including the deadlines of a hash.</summary>
    public abstract int Count { get; }

    /// <summary>The length of the entire row in bytes.</summary>
    public abstract long Length { get; }

    /// <summary>
    /// The entire row copied into one buffer, which takes linear time. It is valid until the row changes.
    /// </summary>
    public abstract ReadOnlySpan<byte> Flattened { get; }

    /// <summary>The list of chunks that store the value, or null if the row is a single log record.</summary>
    public abstract ChunkManifest? Manifest { get; }

    /// <summary>
    /// The bytes to store or send: the encoded manifest if the row is chunked, and otherwise the entire row.
    /// </summary>
    public ReadOnlySpan<byte> Encoded
    {
        get
        {
            if (Manifest is null)
                return Flattened;
            using var encoded = new ByteWriter(Manifest.EncodedBytes);
            WriteManifest(encoded);
            return encoded.Written.ToArray();
        }
    }

    protected abstract void WriteManifest(ByteWriter to);
}
