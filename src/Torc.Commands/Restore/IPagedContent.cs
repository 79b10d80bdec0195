namespace Torc.Commands.Restore;

/// <summary>The content of a collection that is read from local files on demand, on one thread at a time.</summary>
public interface IPagedContent
{
    /// <summary>The number of bytes that follow the value's header.</summary>
    long ContentLength { get; }

    /// <summary>Reads the bytes that follow the header. Each piece is valid until the next.</summary>
    IEnumerable<ReadOnlyMemory<byte>> Pieces();

    /// <summary>Returns the collection as the tree nodes and manifest that a restore sends to the cluster.</summary>
    ValueTrees ForUpload();
}
