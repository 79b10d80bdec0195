namespace Torc.Protocols.Resp;

/// <summary>Copies a range of an array to the same offsets in a larger array, in step with arriving input.</summary>
internal sealed class GradualCopy(byte[] source, int start, int end)
{
    /// <summary>
    /// Copies a share of the range in proportion to the new input, and returns whether the copy is complete.
    /// </summary>
    /// <param name="target">The larger array.</param>
    /// <param name="arrived">The bytes of input since the previous call.</param>
    /// <param name="remaining">The bytes of input after which the copy has to be complete.</param>
    public bool Advance(byte[] target, int arrived, long remaining)
    {
        int count = remaining == 0 ? end - start : (int)((long)(end - start) * arrived / (arrived + remaining));
        source.AsSpan(start, count).CopyTo(target.AsSpan(start));
        start += count;
        return start == end;
    }
}
