using System.Diagnostics.CodeAnalysis;
using Torc.Base;

namespace Torc.Storage.Large;

/// <summary>
/// A row that is too large to be copied at each change. Who knows what is in it keeps it in a form of its own; the store has its key, its version, and <see cref="Summary"/> in the place
/// of the row. The log gets what it gets of every row: the bytes, or how they differ.
/// </summary>
public interface ILargeRow
{
    /// <summary>Bytes of the row.</summary>
    int Length { get; }

    /// <summary>Its bytes only name other records. A difference speaks of what those make, and adds no more to its bytes than it has itself.</summary>
    bool IsStub => false;

    /// <summary>To make it again would take long, and it is in use: it stays however short memory is.</summary>
    bool Stays => false;

    /// <summary>That it takes in memory.</summary>
    long MemoryBytes { get; }

    /// <summary>What those see who look at the record without asking for the row: a row by itself.</summary>
    ReadOnlySpan<byte> Summary { get; }

    /// <summary>Writes the bytes of the row.</summary>
    void CopyTo(Span<byte> to);

    /// <summary>Nobody looks at the row just now: what was put together for those who did may go.</summary>
    void Rest();

    /// <summary>Whether a <see cref="Torc.Base.Difference"/> that the log has is one for <see cref="Apply"/>.</summary>
    bool Fits(Unsigned128 version, ReadOnlySpan<byte> difference);

    /// <summary>Makes a change that is in the log.</summary>
    void Apply(ReadOnlySpan<byte> difference);
}

/// <summary>Makes large rows out of those in the log.</summary>
public interface ILargeRowMaker
{
    /// <summary>Shorter rows stay as they are, and one that was large does when it has less than half of it.</summary>
    int BytesMin { get; }

    /// <summary>Such a row can be changed only as a large one, however short it is (<see cref="ILargeRow.IsStub"/>).</summary>
    bool IsStub(ReadOnlySpan<byte> row) => false;

    /// <summary>
    /// Whether a keyspace holds the records that stubs name. Their reader caches them, so the store need not.
    /// </summary>
    bool HoldsChunks(byte keyspace) => false;

    /// <summary>Rows of other keyspaces are read where they lie.</summary>
    bool IsFor(byte keyspace);

    /// <summary>False: the row is none that can be kept so.</summary>
    bool TryMake(Unsigned128 version, ReadOnlySpan<byte> row, [NotNullWhen(true)] out ILargeRow? large);
}
