using Torc.Commands.Dumps;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Scripts.Mapping;
using Torc.Search.Definitions;

namespace Torc.Commands.Types;

/// <summary>
/// Describes one <see cref="RowKind"/> to the commands that work on keys of any type: TYPE, SCAN, OBJECT ENCODING,
/// DUMP, RESTORE, backups, indexes, SQL, map-reduce and prefix watches. To add a type, derive from this class and list
/// the new class in <see cref="DataTypes"/>.
/// </summary>
/// <param name="kind">The type code that is stored in rows.</param>
/// <param name="name">The name that TYPE returns.</param>
internal abstract class DataType(RowKind kind, string name)
{
    /// <summary>The RDB version of Redis 5, the oldest that DUMP writes.</summary>
    public const ushort Redis5DumpVersion = 9;

    public RowKind Kind => kind;

    public string Name => name;

    /// <summary>The RDB types that RESTORE loads as this type.</summary>
    public virtual IReadOnlyList<DumpType> DumpTypes => [];

    /// <summary>How indexes and SQL see a value; null if they ignore this type.</summary>
    public virtual DocumentKind? IndexedAs => null;

    /// <summary>How map-reduce scripts see a value; null if they ignore this type.</summary>
    public virtual MappedKind? MapReduceKind => null;

    /// <summary>Whether feed entries leave out the value, because it is of no use to a consumer.</summary>
    public virtual bool IsOpaque => false;

    /// <summary>The encoding that Redis 7.2 would use for such a value with its default settings.</summary>
    public virtual ReadOnlySpan<byte> EncodingOf(scoped in RowView row, long wallMs) => "raw"u8;

    /// <summary>Writes the RDB type and the value, and returns the oldest RDB version that can read them.</summary>
    public abstract ushort Dump(ByteWriter to, ReadOnlySpan<byte> value, long wallMs);

    /// <summary>Converts a dumped value to the form that rows store. Returns false if the dump is malformed.</summary>
    public abstract bool TryLoad(ref DumpReader dump, DumpType type, ByteWriter value);

    /// <summary>Checks that every node can read a stored value, before a restore. Writes an error if not.</summary>
    public virtual bool CheckClusterLevel(Request request, ReadOnlySpan<byte> value, ByteWriter reply) => true;

    /// <summary>Like <see cref="CheckClusterLevel"/>, for a paged value, of which only the header is at hand.</summary>
    public virtual bool CheckClusterLevelOfHeader(Request request, ReadOnlySpan<byte> header, ByteWriter reply) => true;

    /// <summary>Checks that every node can load a payload of RESTORE. Writes an error if not.</summary>
    public virtual bool CheckClusterLevelOfDump(Request request, ReadOnlySpan<byte> payload, ByteWriter reply) => true;

    /// <summary>Checks that untrusted bytes, from a backup for example, are a value in its stored form.</summary>
    public virtual bool IsValid(ReadOnlyMemory<byte> value) => PackedCheck.IsValid(Kind, value);

    /// <summary>
    /// Normalizes a stored value for comparison, by removing details that may legitimately differ between Redis and
    /// Torc.
    /// </summary>
    public virtual ReadOnlySpan<byte> NormalizeForComparison(ReadOnlySpan<byte> value) => value;

    /// <summary>Whether a long value can be stored in chunks.</summary>
    public virtual bool MayBeChunked(ReadOnlySpan<byte> value) => true;

    /// <summary>Writes the whole value as one reply, or null if this type has no such form.</summary>
    public virtual void WriteValue(ByteWriter to, scoped in RowView row, long wallMs, RespProtocol protocol) =>
        to.Null(protocol);
}
