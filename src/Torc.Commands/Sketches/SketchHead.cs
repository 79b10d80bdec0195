using Torc.Core.Rows;

namespace Torc.Commands.Sketches;

/// <summary>
/// The first element of a sketch's <see cref="BlockRow"/>: the settings and totals, which give the shape of the rest. A
/// head may come from untrusted bytes, so its sizes mean nothing unless it <see cref="IsValid"/>.
/// </summary>
internal abstract class SketchHead
{
    public abstract bool IsWellFormed { get; }

    /// <summary>Whether a well-formed head describes a value that Torc can store.</summary>
    public abstract bool IsWithinLimits { get; }

    public bool IsValid => IsWellFormed && IsWithinLimits;

    /// <summary>The length of the array in the blocks.</summary>
    public abstract int Bytes { get; }

    /// <summary>The number of elements before the blocks, including the head.</summary>
    public virtual int FirstBlockRank => 1;

    public int Elements => FirstBlockRank + BlockRow.BlocksFor(Bytes);

    public byte[] Encode()
    {
        using var to = new ByteWriter();
        Write(to);
        return to.Written.ToArray();
    }

    /// <summary>Writes the start of a stored value, which its other elements must follow.</summary>
    public void Pack(ByteWriter to)
    {
        ElementWriter.WriteHeader(to, Elements);
        ElementWriter.WriteBytes(to, Encode());
    }

    public void PackEmptyValue(ByteWriter to)
    {
        Pack(to);
        BlockRow.PackEmptyElements(to, Elements - 1);
    }

    protected abstract void Write(ByteWriter to);
}
