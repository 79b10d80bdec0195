namespace Torc.Core.Rows.Large;

/// <summary>
/// A placeholder for the content of a large row whose chunks have not been loaded from disk. It accepts any change, but
/// tracks only the resulting length.
/// </summary>
internal sealed class AbsentContent(RowKind kind, long length) : LargeContent
{
    public override RowKind Kind => kind;

    public override int Count => throw NotInMemory();

    public override long Length => length;

    public override long MemoryBytes => 0;

    public override ulong HashSum => throw NotInMemory();

    public override void Replace(long offset, long removed, ReadOnlySpan<byte> added) =>
        length += added.Length - removed;

    public override ReadOnlySpan<byte> BytesFrom(long offset) => throw NotInMemory();
}
