using Torc.Core.Rows;
using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Large;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Transactions.Holds;

/// <summary>
/// A key's value as a transaction reads or commits it. In requests and replies it is two strings, a header and the
/// value's bytes. The header is:
/// </summary>
/// <remarks>
/// <code>
/// kind u8 | expiry time i64 | base version 16 | is a manifest u8 | for memcached: CAS u64, flags u32, marks u8
/// </code>
/// </remarks>
/// <param name="kind">The value's type, or None if the key does not exist.</param>
/// <param name="value">
/// The entire value, or a diff (<see cref="ValuePatch"/>). When a transaction reads a missing key, it instead holds the
/// versions by which WATCH detects that the key was created and deleted again (<see cref="Rows.Absence"/>).
/// </param>
/// <param name="deadlineMs">The key's expiry time, or 0.</param>
/// <param name="baseVersion">The version that the patch applies to, or none if the value is not a patch.</param>
internal readonly ref struct TransactionValue(RowKind kind, ReadOnlySpan<byte> value, long deadlineMs, Version baseVersion = default)
{
    public const int StringCount = 2;

    public RowKind Kind { get; } = kind;

    public ReadOnlySpan<byte> Value { get; } = value;

    public long DeadlineMs { get; } = deadlineMs;

    public Version Base { get; } = baseVersion;

    /// <summary>Whether <see cref="Value"/> is the manifest of a large value that is stored in chunks.</summary>
    public bool IsManifest { get; private init; }

    /// <summary>
    /// The CAS token, the flags and the marks (whether the item is stale or being recached), if a memcached client wrote
    /// the string.
    /// </summary>
    public ItemAttributes Attributes { get; init; }

    public bool IsPatch => !Base.IsNone;

    /// <summary>
    /// The value of an expired key. Only its nonzero expiry time distinguishes it from a missing key.
    /// </summary>
    public static TransactionValue Expired => new(RowKind.None, default, deadlineMs: 1);

    public bool IsExpired => Kind == RowKind.None && DeadlineMs != 0;

    /// <summary>Returns a row's value at the given time, without any data that has expired.</summary>
    public static TransactionValue Of(scoped in RowView row, long wallMs) =>
        row.IsLive(wallMs)
            ? new TransactionValue(row.Kind, row.IsChunked ? row.Encoded : Expirations.UnexpiredValue(row, wallMs), row.ExpiryMs)
            {
                IsManifest = row.IsChunked,
                Attributes = row.Attributes
            }
            : default;

    /// <summary>
    /// Like <see cref="Of"/>, for a row whose value is a patch. Expired fields are not removed, but the patch makes
    /// their expiry final.
    /// </summary>
    public static TransactionValue OfPatch(scoped in RowView row, Version baseVersion, long wallMs)
    {
        if (row.IsExpired(wallMs))
            return default;
        ReadOnlySpan<byte> patch = row.Value;
        ReadOnlySpan<byte> header = row.Kind == RowKind.Hash ? new ValuePatch(patch).Header : default;
        if (HashHeader.Read(header).HasExpiredFields(wallMs))
            patch = (byte[])[.. patch[..^header.Length], .. HashHeader.WithFinalExpiry(header, wallMs)];
        return new TransactionValue(row.Kind, patch, row.ExpiryMs, baseVersion);
    }

    /// <summary>Represents a large row as a patch that changes nothing, so that its value need not be copied.</summary>
    public static TransactionValue Unchanged(scoped in RowView row, long wallMs) =>
        row.IsExpired(wallMs) ? default : new TransactionValue(row.Kind, ValuePatch.Unchanged(row), row.ExpiryMs, row.MaxVersion);

    /// <summary>
    /// Whether <see cref="HeaderOf"/> describes the row well enough for a transaction that will not read its contents.
    /// </summary>
    public static bool HasUsableHeader(scoped in RowView row, long wallMs) =>
        row is { IsSingleVersion: true, Large: null, HasCounterTotals: false, HasFieldExpiries: false } && row.IsLive(wallMs)
        && row.Kind is RowKind.String or RowKind.Json or RowKind.Hash or RowKind.Set or RowKind.SortedSet
            or RowKind.List or RowKind.Stream;

    /// <summary>A row's type, expiry time and header, without its elements or bytes.</summary>
    public static TransactionValue HeaderOf(scoped in RowView row) =>
        new(row.Kind, row.Value[..ValuePatch.HeaderBytesOf(row.Kind, row.Value)], row.ExpiryMs);

    public static TransactionValue Read(ReadOnlySpan<byte> header, ReadOnlySpan<byte> value)
    {
        var reader = new ByteReader(header);
        return new TransactionValue((RowKind)reader.ReadByte(), value, reader.ReadInt64(), reader.ReadVersion())
        {
            IsManifest = reader.ReadByte() != 0,
            Attributes = reader.Remaining == 0
                ? default
                : new ItemAttributes(reader.ReadUInt64(), reader.ReadUInt32(), (ItemMarks)reader.ReadByte()),
        };
    }

    /// <summary>
    /// Whether this patch applies to the row. The type is compared too, because deleting an expired row does not change
    /// its version.
    /// </summary>
    public bool IsPatchFor(in RowView row) => row.MaxVersion == Base && row.Kind == Kind;

    /// <summary>Encodes a row with this value, or a tombstone if there is no value.</summary>
    public Version WriteRow(ByteWriter to, Version version) =>
        Kind == RowKind.None
            ? RowWriter.Tombstone(to, version)
            : IsManifest ? ChunkManifest.CopyWithNewVersion(to, Value, version, Kind, DeadlineMs)
            : RowWriter.Value(to, version, Kind, Value, DeadlineMs, Attributes);

    /// <summary>Stores this value in the key that a command handler is writing.</summary>
    public void WriteTo(ref WriteContext context)
    {
        if (IsPatch)
            context.Patch(Kind, DeadlineMs, Value);
        else if (IsManifest)
            context.SetManifest(Kind, DeadlineMs, Value);
        else if (!Attributes.IsNone)
            context.SetMemcachedItem(Attributes, DeadlineMs, isRelative: false).Write(Value);
        else if (Kind != RowKind.None)
            context.SetValue(Kind, DeadlineMs).Write(Value);
        // an expired row is deleted too, because the transaction publishes its "expired" notification
        else if (context.IsLive || context.Row.IsFullyExpired(context.Now.EarliestMs))
            context.Delete();
    }

    public void AddTo(CommandBuffer arguments)
    {
        using ByteWriter header = EncodeHeader();
        arguments.Add(header.Written);
        arguments.Add(Value);
    }

    public void WriteReply(ByteWriter reply)
    {
        using ByteWriter header = EncodeHeader();
        reply.Bulk(header.Written);
        reply.Bulk(Value);
    }

    private ByteWriter EncodeHeader()
    {
        var header = new ByteWriter(32);
        header.WriteByte((byte)Kind);
        header.WriteInt64(DeadlineMs);
        header.WriteVersion(Base);
        header.WriteByte(IsManifest ? (byte)1 : (byte)0);
        if (Attributes.IsNone)
            return header;
        header.WriteUInt64(Attributes.Cas);
        header.WriteUInt32(Attributes.Flags);
        header.WriteByte((byte)Attributes.Marks);
        return header;
    }
}
