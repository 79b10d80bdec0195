using Torc.Core.Cells.Chunks;

namespace Torc.Core.Cells.Large;

/// <summary>What a <see cref="RowView"/> tells of when the bytes of its row do not lie in one piece. Then it has only their beginning: the head, and the header of the elements.</summary>
public abstract class LargeValue
{
    /// <summary>Elements that there are.</summary>
    public abstract int Count { get; }

    /// <summary>Bytes of the whole row.</summary>
    public abstract long Length { get; }

    /// <summary>All bytes of the row, put together for who asks: that takes as long as there are many. Valid until the row changes.</summary>
    public abstract ReadOnlySpan<byte> Whole { get; }

    /// <summary>The parts that it is stored in; null: it is one record.</summary>
    public abstract ChunkManifest? Parts { get; }

    /// <summary>What is stored and sent of it: all its bytes, or its stub.</summary>
    public ReadOnlySpan<byte> Encoded
    {
        get
        {
            if (Parts is null)
                return Whole;
            using var stub = new ByteWriter(Parts.StubBytes);
            WriteStub(stub);
            return stub.Written.ToArray();
        }
    }

    protected abstract void WriteStub(ByteWriter stub);
}
