namespace Torc.Node.Clients.Plans;

/// <summary>
/// Buffers the replies to a command's sub-requests (parts), which arrive in any order, and returns them by part number.
/// </summary>
internal sealed class PartReplies(int count)
{
    private readonly ByteWriter _bytes = new();
    private readonly (int Start, int Length)[] _ranges = new (int, int)[count];

    public int Count => _ranges.Length;

    public int Bytes => _bytes.Length;

    public ReadOnlySpan<byte> this[int part] => _bytes.Written.Slice(_ranges[part].Start, _ranges[part].Length);

    public void Set(int part, ReadOnlySpan<byte> reply)
    {
        _ranges[part] = (_bytes.Length, reply.Length);
        _bytes.Write(reply);
    }

    /// <summary>Returns the buffer to its pool.</summary>
    public void Release() => _bytes.Dispose();
}
